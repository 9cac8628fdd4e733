import {
  type Reason,
  type Remedies,
  ROTATION_FINALIZER,
  type Subject,
  unknownIn,
  unknownProblem,
  whyNotUnderstood,
} from '../../../api/v1alpha1/index.ts';
import {
  COMPLETED_ANNOTATION,
  type OperationResource,
  TALOS_CLUSTER,
  type TalosCluster,
} from '../../../api/v1alpha1/resources/index.ts';
import { interruptedMessage } from '../../operations/admission/store.ts';
import { blocksNothing, inQueueOrder } from '../../rotation/queue.ts';
import { parseOperation } from '../../store/kubernetes/index.ts';
import { ignoresRecords } from './interrupted.ts';

/** Why the controller does not run an operation. */
export interface Obstacle {
  readonly reason: Reason;
  readonly message: string;
  readonly subject?: Subject | undefined;
  readonly remedies?: Remedies;
  /** The phase to move a pending operation to. Set only if a preflight check failed, or if it will never run. */
  readonly phase?: 'Paused' | 'Pending';
}

/**
 * Whether an operation is in the phase Pending. It has then changed nothing, because the controller sets another phase
 * before it runs the engine.
 */
export function isPendingOperation({ status }: OperationResource): boolean {
  return (status?.phase ?? 'Pending') === 'Pending';
}

/** Whether an operation has started and still has work or cleanup to do. */
export function isRunning(operation: OperationResource): boolean {
  if (isPendingOperation(operation)) return false;
  const { finalizers = [], deletionTimestamp } = operation.metadata;
  return finalizers.includes(ROTATION_FINALIZER) || (operation.status?.phase !== 'Completed' && !deletionTimestamp);
}

/** Whether an operation is annotated as completed but has no completed status, as after a restore from a backup. */
export function isRestored(operation: OperationResource): boolean {
  return isPendingOperation(operation) && operation.metadata.annotations?.[COMPLETED_ANNOTATION] !== undefined;
}

/** Why a valid operation is left to a later release, whose fields or values it has. */
export function leftToLaterRelease(operation: OperationResource): string | undefined {
  try {
    const problem = whyNotUnderstood(parseOperation(operation));
    return problem && `the operation ${problem}`;
  } catch {
    return undefined;
  }
}

/** What keeps a pending operation from starting, apart from other operations. */
export function obstacleOf(
  operation: OperationResource,
  cluster: TalosCluster | undefined,
  allowedHooks: readonly string[],
): Obstacle | undefined {
  const { reason, message = '' } = operation.status ?? {};
  // Never retry these refusals. NameReused and Superseded would repeat a rotation, and KeySharedWithPair would mark
  // the pair's replacement key as leaked.
  if (reason === 'NameReused' || reason === 'Superseded' || reason === 'KeySharedWithPair') return { reason, message };
  try {
    parseOperation(operation);
  } catch (error) {
    return { reason: 'InvalidSpec', message: (error as Error).message };
  }
  const inCluster = unknownProblem(unknownIn(TALOS_CLUSTER.spec, cluster?.spec, ['spec']));
  const unknown = leftToLaterRelease(operation) ?? (inCluster && `its TalosCluster ${inCluster}`);
  if (unknown !== undefined) return { reason: 'InvalidSpec', message: unknown };
  const { evacuationHook, clusterRef } = operation.spec;
  if (evacuationHook !== undefined && !allowedHooks.includes(evacuationHook)) {
    return { reason: 'InvalidSpec', message: `spec.evacuationHook: ${hookRefusal(allowedHooks)}` };
  }
  if (cluster !== undefined && cluster.metadata.deletionTimestamp === undefined)
    return interruption(operation, cluster.status?.interruptedRotations ?? []);
  const state = cluster === undefined ? 'does not exist' : 'is being deleted';
  return {
    reason: 'ClusterNotFound',
    message: `TalosCluster ${operation.metadata.namespace}/${clusterRef.name} ${state}`,
  };
}

/** The obstacle for an operation that would start while there is an unfinished rotation that it cannot resume. */
function interruption(operation: OperationResource, stranded: readonly string[]): Obstacle | undefined {
  if (!ignoresRecords(operation, stranded)) return undefined;
  return { reason: 'RotationInterrupted', message: interruptedMessage(stranded) };
}

export function hookRefusal(allowedHooks: readonly string[]): string {
  return `is not allowed by the controller's administrator (allowed: ${allowedHooks.join(', ') || 'none'})`;
}

/** The state for retrying, in round-robin order, the operations that were refused or paused before they started. */
export interface Turns {
  /**
   * The uid of the operation that has already stored its new keys. It stays first in line, because those keys are valid
   * only for the current bundle.
   */
  readonly keyOwner?: string | undefined;
  /** The uid of the operation that ran last. */
  readonly last?: string | undefined;
}

/**
 * Picks the running operation, or else the oldest one that can start, with leak responses first. If there is neither,
 * the operations that do not block others take turns.
 */
export function nextOperation(
  operations: readonly OperationResource[],
  cluster: TalosCluster | undefined,
  allowedHooks: readonly string[],
  { keyOwner, last }: Turns = {},
): OperationResource | undefined {
  const canStart = (each: OperationResource): boolean =>
    isPendingOperation(each) &&
    !isRestored(each) &&
    !each.metadata.deletionTimestamp &&
    !obstacleOf(each, cluster, allowedHooks);
  const ordered = inQueueOrder(
    operations.filter((each) => isRunning(each) || canStart(each)),
    keyOwner,
  );
  const [first] = ordered;
  const takesTurns =
    first && blocksNothing(first) && first.metadata.uid !== keyOwner && !first.metadata.deletionTimestamp;
  return (takesTurns && ordered[ordered.findIndex(({ metadata }) => metadata.uid === last) + 1]) || first;
}
