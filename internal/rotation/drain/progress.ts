import type { CaRotationStatus } from '../../../api/v1alpha1/index.ts';
import type { PodPlacement } from '../../../pkg/kube/nodes/readiness.ts';
import { type Context, elapsedSince, timestamp } from '../context.ts';
import type { StatusPatch } from '../decision.ts';
import type { MachineObservation } from '../observation.ts';
import { isUrgent } from '../workloads/restart.ts';
import type { DrainedPod, Outage } from './model.ts';
import { drainTimeoutMs, shorterTimeoutMs } from './policy.ts';

/** How long a pod may use its grace period, unless the drain's timeout is longer. */
const LONGEST_STOP_MS = 3_600_000;

/** How long a leak response waits for a pod that it evicted only after the timeout. */
const LATE_STOP_MS = 30_000;

/** Whether the cordon of the current drain has taken effect. A webhook may revert it, and leave Ichor's annotation. */
export function hasCordoned(
  { drainProgressAt, drainTriedAt }: CaRotationStatus,
  machine?: MachineObservation,
): boolean {
  const node = machine?.node.known ? machine.node.value : undefined;
  return (drainProgressAt ?? drainTriedAt) !== undefined || (node?.cordoned === true && node.cordonedByUs);
}

/** Whether a pod is stopping within the time that it gets. A drain does not stall meanwhile. */
export function isStopping({ observation, settings }: Context, { stoppingMs, hasStopped }: DrainedPod): boolean {
  const limitMs = Math.max(LONGEST_STOP_MS, drainTimeoutMs(observation.operation, settings));
  return stoppingMs !== undefined && stoppingMs < limitMs && !hasStopped;
}

/** Whether a pod has used up the drain's timeout. */
export function isLate(context: Context, pod: DrainedPod): boolean {
  const { operation } = context.observation;
  const { drainStartedAt, drainTriedAt } = context.status;
  const pastMs = elapsedSince(context, drainStartedAt) - drainTimeoutMs(operation, context.settings);
  if (pastMs <= 0) return false;
  if (!isUrgent(operation)) return !isStopping(context, pod);
  // The timeout may have passed while Ichor was down, so a pod that was never asked to leave gets one round.
  if (pod.state === 'terminating') return (pod.stoppingMs ?? pastMs) >= Math.min(pastMs, LATE_STOP_MS);
  return (pod.refusal ?? pod.heldBy) !== undefined || elapsedSince(context, drainTriedAt) < pastMs;
}

/** Whether each pod that a workload lacks has come to one of these points. */
export function hasReached({ missing, newPods = [] }: Outage, ...points: PodPlacement[]): boolean {
  return newPods.filter((each) => points.includes(each)).length >= missing;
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

/** Whether the moved pods have had their time to start. */
export function isStartOverdue(context: Context): boolean {
  const { drainStartedAt, drainProgressAt = drainStartedAt } = context.status;
  return elapsedSince(context, drainProgressAt) > shorterTimeoutMs(context.observation.operation, context.settings);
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
