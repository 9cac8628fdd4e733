import { adviceFor, isBeingAborted, type Remedy, subjectOf, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import { isHandOffComplete, pausedText } from '../../rotation/owner-steps/before-switch.ts';
import { isBlocked, isRefused } from '../../rotation/queue.ts';
import { RESUME } from '../../rotation/remedies/remedy.ts';
import { type Addressed, adviceAbout } from '../../rotation/remedies/talosctl.ts';
import { needsAdvice } from '../../rotation/report-text.ts';
import { isUnderWay } from '../operations.ts';

/**
 * The displayed state of an operation. `Stopped` means that it is unfinished and no process is running it. `Queued` and
 * `Refused` mean that the controller has not started it.
 */
export type OperationState =
  'Queued' | 'Refused' | 'Running' | 'ActionRequired' | 'Blocked' | 'Paused' | 'Stopped' | 'Abandoning' | 'Completed';

/** Why no process runs an operation, and how to resume it. */
export interface Stop {
  readonly message: string;
  readonly advice: string;
  /**
   * The operation that is past its point of no return according to the nodes. Its status lags until a process runs it.
   */
  readonly pastReturn?: string | undefined;
  /** Whether a suspended process holds the lock, so that no other can run the operation. */
  readonly isSuspended?: boolean;
}

export interface Standing extends Pick<Stop, 'message' | 'advice'> {
  readonly state: OperationState;
  readonly reason: string;
  /** Specific remedies. They replace `advice`, which is only the general advice for the reason. */
  readonly remedies: readonly Remedy[];
}

/** Until the engine has seen an abort, the status still has the advice for continuing the operation. */
const UNSEEN_ABORT: Standing = {
  state: 'Abandoning',
  reason: 'Abandoning',
  message: 'the abort was requested, and Ichor is checking what to roll back',
  advice: '',
  remedies: [],
};

/** What an operation is doing or waiting for, from the stored operation alone. `nodes` only aim the advice's commands. */
export function operationStanding(operation: TalosOperation, stop?: Stop, nodes: readonly Addressed[] = []): Standing {
  const { metadata, spec, status } = operation;
  const { reason, message, remedies = [] } = status;
  const stored = { reason, message, remedies, advice: adviceAbout(reason, status.subject?.node, nodes) };
  const isAbandoning = isBeingAborted(operation);
  if (!isUnderWay(operation)) return { ...stored, state: 'Completed' };
  if (status.phase === 'Pending' && isRefused(operation)) return { ...stored, state: 'Refused' };
  if (status.phase === 'Pending' && remedies.length > 0) return { ...stored, state: 'Queued' };
  if (stop?.isSuspended)
    return { message: stop.message, advice: stop.advice, state: 'Stopped', reason: 'Suspended', remedies: [] };
  if (spec.paused && !isAbandoning) return { ...whilePaused(operation, stored), state: 'Paused' };
  if (stop !== undefined && !awaitsApproval(operation, stop)) return whileStopped(operation, stop);
  if (reason === 'ForeignOperation' && subjectOf(status).admittedBehind !== undefined && status.phase === 'Pending')
    return { ...stored, advice: '', state: 'Queued' };
  if (isAbandoning && status.observedGeneration < metadata.generation) return UNSEEN_ABORT;
  if (isBlocked(operation)) return { ...stored, state: 'Blocked' };
  if (isAbandoning) return { ...stored, state: 'Abandoning' };
  const answer = unseenAnswer(operation);
  if (answer !== undefined) return { reason, message: answer, advice: '', remedies: [], state: 'Running' };
  return {
    ...stored,
    ...(!needsAdvice(status) && { advice: '' }),
    state: ['AwaitingCredentials', 'WaitingApproval'].includes(status.reason) ? 'ActionRequired' : 'Running',
  };
}

type Words = Omit<Standing, 'state'>;

/**
 * The words for a paused operation. Its status describes the step before the pause until the engine has seen it, and
 * the engine still follows a reboot to its end.
 */
function whilePaused(operation: TalosOperation, stored: Words): Words {
  const { reason, message, caRotation } = operation.status;
  const paused = {
    reason: 'PausedByUser',
    message: pausedText(operation),
    advice: adviceFor('PausedByUser'),
    remedies: [RESUME],
  };
  if (reason === 'PausedByUser') return isHandOffComplete(operation) ? { ...stored, message: paused.message } : stored;
  if (isBlocked(operation)) return { ...stored, reason: paused.reason, message: `paused; ${message}` };
  const { etcdRebooting: node } = caRotation;
  return node === undefined ? paused : { ...paused, message: `paused; the reboot of ${node} is not over: ${message}` };
}

/** An approval needs no process, because its command starts one. */
function awaitsApproval(operation: TalosOperation, { pastReturn }: Stop): boolean {
  const { metadata, status } = operation;
  const isCurrent = metadata.deletionTimestamp === undefined && pastReturn !== metadata.name;
  return status.reason === 'WaitingApproval' && isCurrent && unseenAnswer(operation) === undefined;
}

/** The words for an operation that no process runs. The hand-off needs none, and completing it starts one. */
function whileStopped(operation: TalosOperation, { message, advice, pastReturn }: Stop): Standing {
  const { metadata, status } = operation;
  const isAtHandOff = status.stage === 'AwaitingCredentials' && metadata.deletionTimestamp === undefined;
  // In an outdated copy of a directory, the nodes may have left the hand-off behind.
  if (!isAtHandOff || pastReturn === metadata.name || isHandOffComplete(operation) || isBlocked(operation))
    return { message, advice, state: 'Stopped', reason: 'Stopped', remedies: [] };
  // The stored message may name a node that has come back since.
  const ready = 'the new talosconfig and kubeconfig are ready; the rotation continues when you complete the hand-off';
  return { message: ready, advice: '', state: 'ActionRequired', reason: 'AwaitingCredentials', remedies: [] };
}

/** What the user has done that the status still asks for, because the engine has not seen it yet. */
function unseenAnswer(operation: TalosOperation): string | undefined {
  const { spec, status } = operation;
  if (status.reason === 'AwaitingCredentials' && isHandOffComplete(operation)) return 'the hand-off is complete';
  if (status.reason === 'WaitingApproval' && spec.keyRotation?.awaitApproval === false)
    return 'the new keys are approved';
  return status.reason === 'PausedByUser' && !spec.paused ? 'the operation was resumed' : undefined;
}
