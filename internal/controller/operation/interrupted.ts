import { CA_TARGETS, KEY_TARGETS, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import type { OperationResource } from '../../../api/v1alpha1/resources/index.ts';
import { JOIN_RECORD_DOCUMENT, KEY_RECORD_DOCUMENT } from '../../store/documents.ts';
import { isRecordFile } from '../../store/key-files.ts';
import { parseUnlessRejected } from '../../store/kubernetes/operations.ts';

/** The rotation records that an operation writes, or resumes if they exist. */
function recordsOf(resource: OperationResource): string[] {
  // Targets are immutable, so the spec is enough.
  const parsed = parseUnlessRejected({ ...resource, status: undefined });
  const targets: readonly string[] = parsed.flatMap((each) => [...targetsOfOperation(each)]);
  return targets.map((target) => {
    if (CA_TARGETS.some((each) => each === target)) return 'rotation.yaml';
    return KEY_TARGETS.some((each) => each === target) ? KEY_RECORD_DOCUMENT : JOIN_RECORD_DOCUMENT;
  });
}

/** The records among these files that none of the running operations works on. */
export function strandedRecords(files: readonly string[], running: readonly OperationResource[]): string[] {
  const inUse = running.flatMap(recordsOf);
  return files.filter((name) => isRecordFile(name) && !inUse.includes(name)).sort();
}

/** Whether an operation must wait, because it would run over a rotation that it cannot finish. */
export function ignoresRecords(operation: OperationResource, stranded: readonly string[]): boolean {
  return stranded.length > 0 && !recordsOf(operation).some((name) => stranded.includes(name));
}

export function interruptedMessage(stranded: readonly string[]): string {
  return `a rotation is unfinished, and no operation is resuming it (${stranded.join(', ')}). To resume it, create an operation of the same type with the same targets`;
}
