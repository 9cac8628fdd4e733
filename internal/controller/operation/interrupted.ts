import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import type { OperationResource } from '../../../api/v1alpha1/resources/index.ts';
import { strandedAmong } from '../../store/knowledge.ts';
import { parseUnlessRejected } from '../../store/kubernetes/operations.ts';

/** Ignores the status: the targets are immutable, so the spec is enough to find an operation's records. */
function asRequested(resource: OperationResource): TalosOperation[] {
  return parseUnlessRejected({ ...resource, status: undefined });
}

/** The orphaned rotation records among these files: those that no running operation uses. */
export function strandedRecords(files: readonly string[], running: readonly OperationResource[]): string[] {
  return strandedAmong(files, running.flatMap(asRequested));
}

/** Whether an operation must wait because an unfinished rotation exists that this operation cannot resume. */
export function ignoresRecords(operation: OperationResource, stranded: readonly string[]): boolean {
  return stranded.length > 0 && strandedRecords(stranded, [operation]).length === stranded.length;
}
