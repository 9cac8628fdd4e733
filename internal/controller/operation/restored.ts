import { type OperationStatus, pendingStatus, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import { COMPLETED_ANNOTATION, type OperationResource } from '../../../api/v1alpha1/resources/index.ts';
import type { StoredCompletion } from '../../store/cluster-history.ts';
import { parseUnlessRejected } from '../../store/kubernetes/operations.ts';
import type { Obstacle } from './order.ts';

/**
 * The status for an operation that was restored without one, if the stored evidence shows a run that matches its spec.
 */
export function restoredStatus(
  resource: OperationResource,
  completion: StoredCompletion | undefined,
): OperationStatus | undefined {
  const [operation] = parseUnlessRejected({ ...resource, status: undefined });
  if (operation === undefined || completion === undefined) return undefined;
  if (!targetsOfOperation(operation).every((target) => completion.targets.includes(target))) return undefined;
  return {
    ...pendingStatus(),
    observedGeneration: resource.metadata.generation,
    phase: 'Completed',
    stage: 'Done',
    reason: 'Completed',
    message: 'restored copy of an operation whose completion is in the stored evidence',
    completedAt: completion.completedAt,
  };
}

/**
 * The obstacle for a restored operation without evidence. It must not run again: the evidence may just be missing from
 * the restore.
 */
export const UNVERIFIED: Obstacle = {
  reason: 'CompletionUnverified',
  message: `it has the annotation ${COMPLETED_ANNOTATION}, but the cluster has no evidence that it ran. To run it, remove the annotation`,
};
