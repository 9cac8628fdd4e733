import { operationAbandonable, type TalosOperation } from '../../api/v1alpha1/index.ts';
import type { ClusterStore } from '../store/index.ts';
import { OperationError } from './error.ts';
import { findOperation, isUnderWay } from './operations.ts';

/** Errors: `refused` if the operation is past its point of no return. */
export function checkDeletable(operation: TalosOperation): void {
  const { metadata, status } = operation;
  const { abandonable, why } = operationAbandonable(operation);
  if (!isUnderWay(operation) || abandonable || status.stage === 'Done') return;
  throw new OperationError(
    'refused',
    `${metadata.name} is in stage ${status.stage}, past its point of no return: ${why}`,
    'Finish the rotation. You can delete the operation after it completes.',
  );
}

/**
 * Deletes a finished operation, or marks an active one so that whoever runs it rolls it back.
 * Errors: `not-found`, `refused` past the point of no return.
 */
export async function requestDeletion(store: ClusterStore, name: string): Promise<'deleted' | 'marked'> {
  checkDeletable(await findOperation(store, name));
  const marked = await store.deleteOperation(name);
  return marked === undefined || marked.metadata.finalizers.length === 0 ? 'deleted' : 'marked';
}
