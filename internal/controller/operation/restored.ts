import { type OperationStatus, pendingStatus, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import { COMPLETED_ANNOTATION, type OperationResource } from '../../../api/v1alpha1/resources/index.ts';
import { asStarted } from '../../../api/v1alpha1/resources/operation-conversion.ts';
import type { StoredCompletion } from '../../store/cluster-history.ts';
import { parseUnlessRejected } from '../../store/kubernetes/operations.ts';
import type { Obstacle } from './order.ts';

/**
 * A Completed status for an operation that was restored from a backup without its status. `undefined` unless the store
 * has recorded a completed run that covers its targets.
 */
export function restoredStatus(
  resource: OperationResource,
  completion: StoredCompletion | undefined,
  source?: OperationStatus['source'],
): OperationStatus | undefined {
  const [operation] = parseUnlessRejected({ ...resource, status: undefined });
  if (operation === undefined || completion === undefined) return undefined;
  if (!targetsOfOperation(asStarted(operation, { source })).every((target) => completion.targets.includes(target)))
    return undefined;
  return {
    ...pendingStatus(),
    ...(source && { source }),
    observedGeneration: resource.metadata.generation,
    phase: 'Completed',
    stage: 'Done',
    reason: 'Completed',
    message: 'restored copy of an operation whose completion is in the stored evidence',
    completedAt: completion.completedAt,
  };
}

/**
 * Blocks an operation that is annotated as completed, if the store has no record of that run. It must not run again,
 * because that record may just be missing from a restored backup.
 */
export const UNVERIFIED: Obstacle = {
  reason: 'CompletionUnverified',
  message: `it has the annotation ${COMPLETED_ANNOTATION}, but the cluster has no evidence that it ran. To run it, remove the annotation`,
};
