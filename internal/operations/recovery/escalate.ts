import {
  isRepair,
  type OperationStatus,
  ROTATION_FINALIZER,
  type TalosOperation,
} from '../../../api/v1alpha1/index.ts';
import { declareLeak } from '../../engine/leaks/declare.ts';
import { abortWarning } from '../../rotation/owner-steps/aborted-hand-off.ts';
import { hasRefusedSource, isLeakResponse } from '../../rotation/queue.ts';
import type { ClusterStore } from '../../store/index.ts';
import { openOperations } from '../../store/knowledge.ts';
import { abortability } from '../abortability.ts';
import { isResumedBy } from '../admission/operation.ts';
import type { ClusterContext, ClusterView } from '../cluster-view.ts';
import { isStoppedBeforeStart, isUnderWay, openResponse, operationUnderWay } from '../operations.ts';
import { revisionOf } from '../policy/leak.ts';
import type { RotationRequest } from '../request.ts';
import type { RunOutcome } from '../run.ts';

// A leak response (a `--compromised` rotation) can be checked and stored while another operation runs. The process that
// runs the cluster's operations then marks the secrets as leaked, and ends the other operation as soon as is safe.

/**
 * The operation that a request resumes, if any. A `--compromised` request never resumes an ordinary operation, and one
 * that names its secrets never resumes an operation whose source bundle is refused.
 */
export async function operationToResume(
  store: ClusterStore,
  request: RotationRequest,
): Promise<TalosOperation | undefined> {
  const isLeak = request.rotation?.compromised === true;
  const fits = (each: TalosOperation): boolean =>
    isStoppedBeforeStart(each) &&
    isResumedBy(each, request) &&
    (!isLeak || isLeakResponse(each)) &&
    (request.targets === undefined || !hasRefusedSource(each));
  return (await (isLeak ? openResponse(store) : operationUnderWay(store))) ?? (await store.listOperations()).find(fits);
}

/** How the running operation ends when a leak response is waiting for it. */
export interface Ending {
  readonly aborts: boolean;
  /** Tells the user how that operation will end. */
  readonly text: string;
}

/** Decides how the operation ahead of a leak response ends: it is aborted if possible, and finished otherwise. */
export async function endingOf(view: ClusterView, ahead: TalosOperation): Promise<Ending> {
  if (revisionOf(ahead) !== undefined)
    return { aborts: false, text: "The pair's policy aborts it, or finishes it if either side already uses its key." };
  // Let a running repair finish, because no rotation can start on nodes that have drifted.
  if (isRepair(ahead.spec) && ahead.status.phase !== 'Paused')
    return { aborts: false, text: 'Ichor finishes that repair first.' };
  const { abandonable, why } = await abortability(ahead, view);
  const text = abandonable
    ? [`Ichor aborts it first (${why}).`, abortWarning(ahead) ?? []].flat().join(' ')
    : `Ichor finishes it first, without waiting for clients or tokens. It is too late to abort it: ${why}.`;
  return { aborts: abandonable, text };
}

/**
 * Prepares for a leak response that has passed its start checks: marks the secrets as leaked, and aborts the operation
 * ahead of it if possible. Otherwise hurry.ts speeds that operation up. Idempotent.
 */
export async function makeWay(
  cluster: ClusterContext,
  response: TalosOperation,
  ahead: TalosOperation,
): Promise<Ending> {
  const { store, view } = cluster;
  const ending = await endingOf(view, ahead);
  const { name } = ahead.metadata;
  const current = await store.readOperation(name);
  // Do nothing if the earlier operation has ended or is rotating a pair's key. The pair's policy handles that case, and
  // itself lists the keys that it skips as leaked.
  if (current === undefined || !isUnderWay(current) || revisionOf(ahead) !== undefined) return ending;
  await declareLeak(cluster, response);
  // Write the waiting status only in a cluster directory. The controller writes it itself, with the conditions.
  if (store.directory !== undefined) await markWaiting(store, response.metadata.name, waitingStatus(ahead, ending));
  if (ending.aborts) await store.deleteOperation(name);
  return ending;
}

type WaitingStatus = Pick<OperationStatus, 'reason' | 'message' | 'subject'>;

/** The status of a leak response that has passed its start checks and waits for this operation. */
export function waitingStatus({ metadata: { name } }: TalosOperation, { text }: Ending): WaitingStatus {
  return {
    reason: 'ForeignOperation',
    message: `waiting for operation ${name}. ${text}`,
    subject: { admittedBehind: name },
  };
}

async function markWaiting(store: ClusterStore, name: string, waiting: WaitingStatus): Promise<void> {
  const response = await store.readOperation(name);
  if (response !== undefined) await store.updateOperation(response, { status: { ...response.status, ...waiting } });
}

/**
 * Runs an operation of a cluster directory. For a leak response, it first aborts or finishes the operation in progress,
 * and returns early if that run is stopped or interrupted.
 */
export async function runInTurn(
  cluster: ClusterContext,
  operation: TalosOperation,
  run: (name: string) => Promise<RunOutcome>,
  onEnded: (ahead: TalosOperation) => Promise<void>,
): Promise<RunOutcome> {
  const { store } = cluster;
  const { name, uid, finalizers } = operation.metadata;
  if (!isLeakResponse(operation) || operation.status.phase !== 'Pending') return run(name);
  const ahead = (await openOperations(store)).find(({ metadata }) => metadata.uid !== uid);
  if (ahead !== undefined) {
    await makeWay(cluster, operation, ahead);
    const outcome = await run(ahead.metadata.name);
    if (outcome.end === 'detached' || outcome.end === 'stopped') return outcome;
    await onEnded(ahead);
  }
  const current = finalizers.length === 0 ? await store.readOperation(name) : undefined;
  if (current !== undefined) await store.updateOperation(current, { finalizers: [ROTATION_FINALIZER] });
  return run(name);
}
