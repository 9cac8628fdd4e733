import type { TalosOperation } from '../../api/v1alpha1/index.ts';
import type { ClusterStore } from '../store/index.ts';
import { OperationError } from './error.ts';
import { changeSpec, findOperation, isUnderWay, type SpecChange } from './operations.ts';

/** Pauses or resumes an operation, by default the active one. Idempotent. Errors: `not-found`, `refused` if it has finished. */
export async function setOperationPaused(
  store: ClusterStore,
  asked: string | undefined,
  change: SpecChange & { readonly paused: boolean },
): Promise<TalosOperation> {
  const found = await findOperation(store, asked);
  const { name } = found.metadata;
  if (!isUnderWay(found)) {
    throw new OperationError(
      'refused',
      `the operation ${name} has finished (${found.status.phase}); there is nothing to ${change.paused ? 'pause' : 'continue'}`,
    );
  }
  return changeSpec(store, name, change);
}
