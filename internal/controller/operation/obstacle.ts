import { isDeepStrictEqual } from 'node:util';
import {
  adviceFor,
  pendingStatus,
  type Reason,
  type Remedy,
  type Subject,
  subjectOf,
} from '../../../api/v1alpha1/index.ts';
import {
  type OperationResource,
  type OperationResourceStatus,
  stampConditions,
  TALOS_OPERATION,
  TYPE_ALIASES,
} from '../../../api/v1alpha1/resources/index.ts';
import { isLeakResponse, isRefused } from '../../rotation/queue.ts';
import { fix, runAbort } from '../../rotation/remedies/remedy.ts';
import { lacksHealthCondition, objectsOf, statusAdvice, withHealthCondition } from '../../store/kubernetes/index.ts';
import type { ControllerContext } from '../context.ts';
import { clusterOf } from '../informer.ts';
import { leftToLaterRelease, type Obstacle } from './order.ts';
import { completeReplay } from './replay.ts';

/** The versions of operations that {@link reportLaterRelease} has reported. */
const reported = new WeakSet<OperationResource>();

/** Records an Event for an operation that is left to a later release, and returns whether it is. Its status stays. */
export function reportLaterRelease({ events }: ControllerContext, operation: OperationResource): boolean {
  const note = leftToLaterRelease(operation);
  if (note === undefined) return false;
  if (!reported.has(operation)) events.record(operation, { type: 'Warning', reason: 'UpgradeRequired', note });
  reported.add(operation);
  return true;
}

/** Shows why the engine cannot run in the operation's status and as an Event. The recorded progress is left alone. */
export async function reportObstacle(
  context: ControllerContext,
  operation: OperationResource,
  { reason, message, subject = {}, remedies: given, phase }: Obstacle,
): Promise<void> {
  const { client, clock, events } = context;
  if (reportLaterRelease(context, operation)) return;
  // Decide this first, because a GitOps tool fails its health check on the first refusal that it sees.
  if (reason === 'NameReused' && (await completeReplay(context, operation))) return;
  const { metadata, spec, status = pendingStatus() } = operation;
  const isSame =
    status.reason === reason &&
    status.message === message &&
    subjectOf(status).admittedBehind === subject.admittedBehind &&
    (!given || isDeepStrictEqual(status.remedies, given));
  if (isSame && status.observedGeneration === metadata.generation && !lacksHealthCondition(status)) return;
  const types = [TYPE_ALIASES[spec.type] ?? spec.type, 'Complete'];
  const blocked = types.map((type) => ({ type, status: 'False' as const, reason, message }));
  const others = status.conditions.filter(({ type }) => !types.includes(type));
  const remedies: Remedy[] = given ? [...given] : generalRemedies(operation, reason, subject);
  const next: OperationResourceStatus = {
    ...status,
    observedGeneration: metadata.generation,
    phase: phase ?? (status.phase === 'Pending' ? 'Pending' : 'Paused'),
    reason,
    message,
    subject,
    remedies,
    advice: statusAdvice(clusterOf(operation), metadata.name, { ...status, reason, message, remedies }),
    conditions: stampConditions(status.conditions, [...others, ...blocked], clock.now()),
  };
  const objects = objectsOf(client, TALOS_OPERATION, metadata.namespace);
  await objects.replaceStatus(operation, withHealthCondition(next, clock.now()));
  events.record(operation, { type: 'Warning', reason, note: message });
}

/**
 * The default remedies for an operation that cannot run. They include deleting a refused operation, except for a leak
 * response: deleting that would clear the finding while the leaked secrets still work.
 */
function generalRemedies(operation: OperationResource, reason: Reason, { admittedBehind }: Subject): Remedy[] {
  if (admittedBehind !== undefined)
    return [{ action: 'wait', description: `This leak response starts by itself once ${admittedBehind} has ended.` }];
  const { metadata, status = pendingStatus() } = operation;
  const withdraw = runAbort('If the operation is no longer wanted, delete it.', metadata.name);
  const mayWithdraw = isRefused({ status: { ...status, reason } }) && !isLeakResponse(operation);
  return [fix(adviceFor(reason)), ...(mayWithdraw ? [withdraw] : [])];
}
