import { targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import type { OperationResource } from '../../../api/v1alpha1/resources/index.ts';
import { recordsFor } from '../../operations/recovery/records.ts';
import { isRecordFile } from '../../store/key-files.ts';
import { parseUnlessRejected } from '../../store/kubernetes/operations.ts';

/** The rotation records that an operation writes, or resumes if they exist. */
function recordsOf(resource: OperationResource): string[] {
  // Ignore the status: the targets are immutable, so the spec is enough to find them.
  const parsed = parseUnlessRejected({ ...resource, status: undefined });
  return parsed.flatMap((each) => recordsFor(targetsOfOperation(each)));
}

/** The orphaned rotation records among these files: those that no running operation uses. */
export function strandedRecords(files: readonly string[], running: readonly OperationResource[]): string[] {
  const inUse = running.flatMap(recordsOf);
  return files.filter((name) => isRecordFile(name) && !inUse.includes(name)).sort();
}

/** Whether an operation must wait because an unfinished rotation exists that this operation cannot resume. */
export function ignoresRecords(operation: OperationResource, stranded: readonly string[]): boolean {
  return stranded.length > 0 && !recordsOf(operation).some((name) => stranded.includes(name));
}
