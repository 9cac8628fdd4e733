import {
  type OperationSpec,
  type OperationStatus,
  type TalosOperation,
  type Target,
  targetsOfOperation,
} from '../../api/v1alpha1/index.ts';

/** The part of an operation, or of its resource, that decides its place among the others. */
export interface Queued {
  readonly status?:
    | (Pick<OperationStatus, 'phase' | 'stage' | 'caRotation' | 'joinRotation'> & {
        readonly reason: string;
      })
    | undefined;
}

/** Whether an operation was started with `compromised`. */
export function isLeakResponse({ spec }: { readonly spec: Pick<OperationSpec, 'rotation'> }): boolean {
  return spec.rotation?.compromised === true;
}

/**
 * Whether an operation has not started and cannot start now, so that others may go first. Either the admission or its
 * own preflight has refused it, or it was paused before it stored a CA or a join secret.
 */
export function blocksNothing({ status }: Queued): boolean {
  if (status?.phase === 'Pending') return !['Starting', 'ForeignOperation', 'CallFailed'].includes(status.reason);
  if (status?.stage !== 'Pending' || status.phase !== 'Paused') return false;
  return status.caRotation.certificates.length === 0 && !status.joinRotation?.secrets.length;
}

/** Whether an operation cannot start for a reason other than a pause by the user. */
export function isRefused(operation: Queued): boolean {
  return blocksNothing(operation) && operation.status?.reason !== 'PausedByUser';
}

/** Whether an operation cannot start or continue until something is fixed. A pause by the user is no block. */
export function isBlocked(operation: Queued): boolean {
  const { status } = operation;
  return isRefused(operation) || (status?.phase === 'Paused' && status.reason !== 'PausedByUser');
}

/** Whether an operation still has something to do. */
export function isUnderWay(operation: TalosOperation): boolean {
  return operation.status.phase !== 'Completed' || operation.metadata.finalizers.length > 0;
}

/** Whether an operation halted before its first stage. It blocks no other operation, and it can be resumed. */
export function isStoppedBeforeStart(operation: TalosOperation): boolean {
  return operation.status.phase === 'Paused' && blocksNothing(operation);
}

/** An operation, or its resource, with all that decides its turn. */
export interface InLine extends Queued {
  readonly metadata: Pick<TalosOperation['metadata'], 'name' | 'uid' | 'creationTimestamp' | 'deletionTimestamp'>;
  readonly spec: Pick<OperationSpec, 'rotation'> & { readonly type: string };
}

/**
 * Sorts unfinished operations into the order in which they run. Among equals, leak responses come first, and then the
 * oldest. `keyOwner` is the uid of the operation that has stored new keys, which are valid only for the current bundle.
 */
export function inQueueOrder<T extends InLine>(operations: readonly T[], keyOwner?: string): T[] {
  function rank(operation: T): string {
    const { metadata, spec, status } = operation;
    const hasStarted = (status?.phase ?? 'Pending') !== 'Pending';
    const isRunning = hasStarted && !blocksNothing(operation);
    const place = [
      // A repair interrupts a rotation during which a CA has expired.
      isRunning && spec.type.toLowerCase() === 'repair',
      isRunning && status?.stage !== 'Pending',
      isRunning,
      hasStarted && (metadata.uid === keyOwner || metadata.deletionTimestamp !== undefined),
      !blocksNothing(operation),
      true,
    ].indexOf(true);
    return `${place} ${isLeakResponse(operation) ? 0 : 1} ${metadata.creationTimestamp} ${metadata.name}`;
  }
  return operations.toSorted((a, b) => (rank(a) < rank(b) ? -1 : 1));
}

/**
 * Whether the start of the leak response `other` ends `response`, which has not started. A later response replaces an
 * earlier one with which it shares a target. An earlier one replaces only a halted retry that asks for nothing more,
 * because a response that queues behind it may answer a second leak.
 */
export function isOvertakenBy(response: TalosOperation, other: TalosOperation): boolean {
  const isUnstarted = response.status.phase === 'Pending' || isStoppedBeforeStart(response);
  if (!isUnstarted || !isLeakResponse(response) || !isLeakResponse(other)) return false;
  if (response.metadata.uid === other.metadata.uid) return false;
  const isShared = (target: Target): boolean => targetsOfOperation(other).includes(target);
  const targets = targetsOfOperation(response);
  if (Date.parse(other.metadata.creationTimestamp) > Date.parse(response.metadata.creationTimestamp))
    return targets.some(isShared);
  return isStoppedBeforeStart(response) && other.status.phase !== 'Completed' && targets.every(isShared);
}

/** Whether an operation cannot start because of the bundle that it rotates to. */
export function hasRefusedSource({ status }: { readonly status: Pick<OperationStatus, 'reason'> }): boolean {
  return status.reason === 'SourceRefused';
}

/** Whether an operation rotates to a Secret that the controller has not copied yet. The engine cannot run it before. */
export function lacksSourceCopy(operation: {
  readonly spec: Pick<OperationSpec, 'rotation'>;
  readonly status?: Pick<OperationStatus, 'source'> | undefined;
}): boolean {
  return operation.spec.rotation?.to?.secretRef !== undefined && operation.status?.source === undefined;
}
