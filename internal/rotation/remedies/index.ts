import type { Reason, Remedies, Remedy } from '../../../api/v1alpha1/index.ts';
import type { Context } from '../context.ts';
import type { Blocker, Decision } from '../decision.ts';
import { hasLostMajority } from '../gates/etcd-down.ts';
import type { Observation } from '../observation.ts';
import { abortWarning } from '../owner-steps/aborted-hand-off.ts';
import { abandonableNow } from '../position.ts';
import { isLeakResponse } from '../queue.ts';
import { contextOf } from '../tracks.ts';
import { forEtcdDown } from './etcd-down.ts';
import { generalFix, isDraft, orElse, runAbort } from './remedy.ts';
import { ADVISERS } from './table.ts';

/** Waits that only the user can end, although nothing is wrong. */
export const USERS_TURN: ReadonlySet<Reason> = new Set<Reason>([
  'AwaitingCredentials',
  'WaitingApproval',
  'PausedByUser',
]);

/** The remedies for a blocked or refused operation, best first. An abort comes last, if it is still possible. */
export function remediesFor(blocker: Blocker, observation: Observation): Remedies {
  const context = contextOf(observation);
  const own = blocker.remedies ?? ADVISERS[blocker.reason]?.(context, blocker) ?? [];
  const remedies = orElse(own, generalFix(context, blocker));
  return USERS_TURN.has(blocker.reason) ? remedies : [...remedies, ...abort(context, remedies)];
}

/** The remedies for an engine decision that blocks or waits for the user, or for a lost quorum. Otherwise undefined. */
export function remediesOf(decision: Decision, observation: Observation): Remedies | undefined {
  const isUsersTurn =
    decision.kind === 'wait' && (USERS_TURN.has(decision.reason) || decision.reason === 'AwaitingClients');
  if (decision.kind === 'blocked' || isUsersTurn) return remediesFor(decision, observation);
  const isForEtcd = decision.kind === 'wait' && decision.reason === 'EtcdNotWhole';
  const hasStarted = observation.operation.status.stage !== 'Pending';
  const cure =
    isForEtcd && hasStarted && hasLostMajority(observation) ? forEtcdDown(contextOf(observation)) : undefined;
  return cure && [cure];
}

function abort(context: Context, others: readonly Remedy[]): Remedy[] {
  const { operation } = context.observation;
  const isOffered = others.some(({ intent }) => intent?.kind === 'abort');
  if (isOffered || isDraft(context) || operation.metadata.deletionTimestamp !== undefined) return [];
  if (!abandonableNow(context).abandonable) return [];
  const costs = [isLeakResponse(operation) && 'The leaked CAs and keys then stay valid.', abortWarning(operation)];
  return [runAbort(['Abort the operation.', ...costs].filter(Boolean).join(' '), operation.metadata.name)];
}
