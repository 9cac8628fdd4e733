import { type Context, elapsedSince, timestamp } from '../context.ts';
import type { StatusPatch } from '../decision.ts';
import { isUrgent } from '../workloads/restart.ts';
import type { DrainedPod, Outage } from './model.ts';
import { drainTimeoutMs } from './policy.ts';

/** How long a pod may use its grace period, unless the drain's timeout is longer. */
const LONGEST_STOP_MS = 3_600_000;

/** Whether a pod is stopping within the time that it gets. A drain does not stall meanwhile. */
export function isStopping({ observation, settings }: Context, { stoppingMs, hasStopped }: DrainedPod): boolean {
  const limitMs = Math.max(LONGEST_STOP_MS, drainTimeoutMs(observation.operation, settings));
  return stoppingMs !== undefined && stoppingMs < limitMs && !hasStopped;
}

/** Whether a workload has a pod on the node that is past its grace period. */
export function hasStuckPod(workload: Outage, pods: readonly DrainedPod[]): boolean {
  return pods.some(({ owner, state, hasStopped }) => owner === workload.owner && state === 'terminating' && hasStopped);
}

/**
 * Records progress that the status does not show yet: a pod has left the node, for whatever reason, or a workload that
 * the drain moved is back. A request for an eviction is never progress.
 */
export function progressOf(
  context: Context,
  pods: readonly DrainedPod[],
  down: readonly Outage[],
): StatusPatch | undefined {
  const { takenDown = [], drainPodsLeft = 0 } = context.status;
  const open = takenDown.filter(({ owner }) => [...pods, ...down].some((each) => each.owner === owner));
  if (open.length === takenDown.length && podsLeft(pods) >= drainPodsLeft) return undefined;
  return {
    ...(open.length < takenDown.length && { takenDown: open }),
    drainPodsLeft: podsLeft(pods),
    drainProgressAt: timestamp(context),
  };
}

/** How many of a node's pods have not stopped. */
export function podsLeft(pods: readonly DrainedPod[]): number {
  return pods.filter(({ hasStopped }) => !hasStopped).length;
}

/** How far a drain is past its deadline. Negative before then. */
export function overdueMs(context: Context): number {
  const { operation } = context.observation;
  const { drainStartedAt, drainProgressAt = drainStartedAt } = context.status;
  const timeoutMs = drainTimeoutMs(operation, context.settings);
  // No pod can prolong a leak response. It frees the volumes at the timeout, and storage daemons need time after that.
  return isUrgent(operation)
    ? elapsedSince(context, drainStartedAt) - 2 * timeoutMs
    : elapsedSince(context, drainProgressAt) - timeoutMs;
}
