import { type Reason, ROTATION_FINALIZER } from '../../../api/v1alpha1/index.ts';
import {
  COMPLETED_ANNOTATION,
  type OperationResource,
  type TalosCluster,
} from '../../../api/v1alpha1/resources/index.ts';
import { parseOperation } from '../../store/kubernetes/index.ts';

/** Why the controller does not run an operation. */
export interface Obstacle {
  readonly reason: Reason;
  readonly message: string;
}

/** The controller leaves the phase Pending before it runs the engine, so a pending operation has changed nothing. */
export function isPending({ status }: OperationResource): boolean {
  return (status?.phase ?? 'Pending') === 'Pending';
}

/** Whether it has started and still has work or cleanup to do. */
export function isRunning(operation: OperationResource): boolean {
  if (isPending(operation)) return false;
  const { finalizers = [], deletionTimestamp } = operation.metadata;
  return finalizers.includes(ROTATION_FINALIZER) || (operation.status?.phase !== 'Completed' && !deletionTimestamp);
}

/** A completed operation that was recreated without its status, as backup tools do. */
export function isRestored({ status, metadata }: OperationResource): boolean {
  return status === undefined && metadata.annotations?.[COMPLETED_ANNOTATION] !== undefined;
}

/** What keeps a pending operation from starting, apart from other operations. */
export function obstacleOf(
  operation: OperationResource,
  cluster: TalosCluster | undefined,
  allowedHooks: readonly string[],
): Obstacle | undefined {
  try {
    parseOperation(operation);
  } catch (error) {
    return { reason: 'InvalidSpec', message: (error as Error).message };
  }
  const { evacuationHook, clusterRef } = operation.spec;
  if (evacuationHook !== undefined && !allowedHooks.includes(evacuationHook)) {
    return { reason: 'InvalidSpec', message: `spec.evacuationHook: ${hookRefusal(allowedHooks)}` };
  }
  if (cluster !== undefined && cluster.metadata.deletionTimestamp === undefined) return undefined;
  const state = cluster === undefined ? 'does not exist' : 'is being deleted';
  return {
    reason: 'ClusterNotFound',
    message: `TalosCluster ${operation.metadata.namespace}/${clusterRef.name} ${state}`,
  };
}

export function hookRefusal(allowedHooks: readonly string[]): string {
  return `is not allowed by the controller's administrator (allowed: ${allowedHooks.join(', ') || 'none'})`;
}

/** The operation that is running or, if none is, the oldest that can start. */
export function nextOperation(
  operations: readonly OperationResource[],
  cluster: TalosCluster | undefined,
  allowedHooks: readonly string[],
): OperationResource | undefined {
  const rank = ({ metadata }: OperationResource): string => `${metadata.creationTimestamp} ${metadata.name}`;
  const ordered = operations.toSorted((a, b) => (rank(a) < rank(b) ? -1 : 1));
  const canStart = (each: OperationResource): boolean =>
    isPending(each) &&
    !isRestored(each) &&
    !each.metadata.deletionTimestamp &&
    !obstacleOf(each, cluster, allowedHooks);
  return ordered.find(isRunning) ?? ordered.find(canStart);
}
