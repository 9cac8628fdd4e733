import { restartPolicyOf } from '../../../api/v1alpha1/index.ts';
import type { Decision } from '../decision.ts';
import { act, blockedBy } from '../decision.ts';
import { someNames } from '../names.ts';
import { forHeldWorkloads } from '../remedies/workloads.ts';
import { wallTime } from '../wall-time.ts';
import { isRestartedBy, type StaleWorkload } from '../workloads/model.ts';
import { heldText, isUrgent } from '../workloads/restart.ts';
import { restartsApplications, restartsInPlace } from '../workloads/verdict.ts';
import type { KeyContext } from './context.ts';
import type { TokenHolder } from './observation.ts';
import { swapsSigner } from './signer.ts';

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
  const { spec } = context.observation.operation;
  const policy = restartPolicyOf(spec);
  // Find a workload whose failed pods may be deleted. One that is paused or uses OnDelete never matches, because a new
  // pod could run a template that its owner is holding back.
  const holder = holders.find(
    (each) =>
      each.failed &&
      (each.restart ?? each.stalled ?? each.evict) &&
      isRestartedBy(policy, each) &&
      !restartsInPlace(spec, each),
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
