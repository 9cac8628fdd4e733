import { type KeyRotationStatus, restartPolicyOf } from '../../../api/v1alpha1/index.ts';
import type { Decision } from '../decision.ts';
import { act, blockedBy } from '../decision.ts';
import { someNames } from '../names.ts';
import { forHeldWorkloads } from '../remedies/workloads.ts';
import { wallDate, wallTime } from '../wall-time.ts';
import { isRestartedBy, type StaleWorkload } from '../workloads/model.ts';
import { shownName } from '../workloads/names.ts';
import { leftRecord, withRecords } from '../workloads/records.ts';
import { heldText, isUrgent } from '../workloads/restart.ts';
import { restartsApplications } from '../workloads/verdict.ts';
import type { KeyContext } from './context.ts';
import type { TokenHolder } from './observation.ts';
import { swapsSigner } from './signer.ts';

/** The entry of `status.keyRotation.evidence` that names the workloads that the rotation did not wait for. */
const BROKEN_WORKLOADS_CHECK = 'Workloads that were not ready';

/**
 * The name of the status entry that lists the remaining workloads whose pods still ran when the old key stopped
 * working.
 */
const NOT_RESTARTED_CHECK = 'Workloads that were not restarted';

/** The most pods that Ichor deletes at once. */
const MAX_DELETED_PODS = 20;

/** A pod that has been unready for less than this may still be starting. */
const STARTUP_MS = 300_000;

/** Whether some of a workload's pods have been unready since before the rotation, so that no rollout will finish. */
export function hasBrokenPods({ observation, shared }: KeyContext, { unready }: TokenHolder): boolean {
  const { tokenWaitLimitMs = STARTUP_MS } = shared.settings;
  return unready !== undefined && wallTime(observation) - unready.since >= tokenWaitLimitMs;
}

/**
 * The workloads that have had no ready pod since before the rotation. Only `Rolling` and `Needed` skip them, and
 * never a network workload.
 */
export function unreadyWorkloads({ observation }: KeyContext, holders: readonly TokenHolder[]): TokenHolder[] {
  if (!restartsApplications(restartPolicyOf(observation.operation.spec))) return [];
  return holders.filter(({ pods, unready, system }) => unready?.pods === pods && system !== 'network');
}

/** Those of them that are not just starting. */
export function brokenWorkloads(context: KeyContext, holders: readonly TokenHolder[]): TokenHolder[] {
  return unreadyWorkloads(context, holders).filter((holder) => hasBrokenPods(context, holder));
}

/**
 * The workloads whose tokens count. Under `Needed`, so does a broken one that keeps running, such as a sealed Vault,
 * because it may still call the API with the token that it has read.
 */
export function awaitedHolders(context: KeyContext, holders: readonly TokenHolder[]): TokenHolder[] {
  const isNeeded = restartPolicyOf(context.observation.operation.spec) === 'Needed';
  const broken = brokenWorkloads(context, holders);
  return holders.filter((each) => !broken.includes(each) || (isNeeded && each.keepsRunning));
}

/**
 * Deletes failed pods after the service-account key was replaced without an overlap. That invalidates every token at
 * once, and the kubelet keeps an invalid token for up to 48 minutes. A pod that fails on 401 would stall its workload's
 * rollout and exhaust its disruption budget. Ready pods are restarted as usual.
 */
export function replaceFailedPods(context: KeyContext, holders: readonly TokenHolder[]): Decision | undefined {
  const policy = restartPolicyOf(context.observation.operation.spec);
  // Find a workload whose failed pods may be deleted. One that is paused or uses OnDelete never matches, because a new
  // pod could run a template that its owner is holding back.
  const holder = holders.find(
    (each) => each.failed && (each.restart ?? each.stalled ?? each.evict) && isRestartedBy(policy, each),
  );
  if (holder?.failed === undefined || !swapsSigner(context)) return undefined;
  const failed = holder.failed.slice(0, MAX_DELETED_PODS);
  const message = `${holder.owner}: deleting pods that failed with the old service-account key: ${someNames(failed.map(({ name }) => name))}`;
  return act({ kind: 'restart-workload', owner: holder.owner, failed }, 'AwaitingTokens', message);
}

/** Blocks on the workloads that were healthy until Ichor restarted them. A leak response continues. */
export function blockOnBroken(
  { shared, observation }: KeyContext,
  holders: readonly TokenHolder[],
  held: readonly StaleWorkload[],
): Decision | undefined {
  const wasUnready = new Set(holders.filter(({ unready }) => unready).map(({ owner }) => owner));
  const broken = held.filter(({ owner, stalled }) => stalled === 'by-restart' && !wasUnready.has(owner));
  if (broken.length === 0 || isUrgent(observation.operation)) return undefined;
  const message = `these workloads cannot finish a restart until you fix the cause: ${heldText(broken)}`;
  return blockedBy({ reason: 'RestartingWorkloads', message, remedies: forHeldWorkloads(shared, broken) });
}

/** Keeps the status's list of skipped workloads current, for the summary and the report. */
export function nameSkipped(context: KeyContext, skipped: readonly TokenHolder[]): Decision | undefined {
  const text = 'skipped workloads whose pods have not been ready since before the rotation';
  return listed(
    context,
    BROKEN_WORKLOADS_CHECK,
    text,
    skipped.map(({ owner }) => ({ owner })),
  );
}

/** Records the workloads that Ichor leaves running, each with the cause. */
export function nameNotRestarted(context: KeyContext, left: readonly StaleWorkload[]): Decision | undefined {
  return listed(
    context,
    NOT_RESTARTED_CHECK,
    'workloads that were not restarted with the new service-account key',
    left,
  );
}

/** The clause that names the workloads that the rotation did not wait for, if there are any. */
export function skippedAsBroken({ evidence = [] }: Pick<KeyRotationStatus, 'evidence'>): string | undefined {
  return evidence.find(({ check }) => check === BROKEN_WORKLOADS_CHECK)?.message;
}

function listed(
  { status: { evidence = [] }, shared }: KeyContext,
  check: string,
  text: string,
  workloads: readonly Pick<StaleWorkload, 'owner' | 'heldBy' | 'procedure'>[],
): Decision | undefined {
  const message = workloads.length === 0 ? undefined : `${text}: ${heldText(workloads)}`;
  if (evidence.find((each) => each.check === check)?.message === message) return undefined;
  const entry = message === undefined ? [] : [{ check, time: wallDate(shared.observation), message }];
  const after = {
    evidence: [...evidence.filter((each) => each.check !== check), ...entry],
    workloads: withRecords(shared.observation.operation.status.caRotation, workloads.map(leftRecord)),
  };
  const names = someNames(
    workloads.map(({ owner }) => shownName(owner)),
    3,
  );
  return act({ kind: 'update-status' }, 'AwaitingTokens', `${text}: ${names || 'none'}`, { after });
}
