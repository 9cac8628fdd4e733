import type { Context } from '../context.ts';
import { type Blocker, blockedBy, type Decision, RECHECK_MS } from '../decision.ts';
import { waitAtMost } from '../hold.ts';
import { someNames } from '../names.ts';
import type { Observation } from '../observation.ts';
import { workloadsOf } from '../reboot/model.ts';
import { fix } from '../remedies/remedy.ts';
import { workloadNames } from '../workloads/names.ts';
import type { DrainedPod } from './model.ts';
import { drainsNodes } from './policy.ts';
import { costOf, readyText } from './replicas.ts';
import { holdsStorageForGood, lastCopiesText, remediesFor } from './stuck-pods.ts';
import { isStuck, wayOf } from './ways.ts';
import { isExpendable, isLostForGood, skipping, wouldBeLost } from './workloads.ts';

/**
 * Why a pod blocks its node's reboot before the cordon.
 * - `lost`: it could not come back.
 * - `degraded`: its workload has lost a replica, and would lose its majority.
 * - `keptOut`: only its node can run it, and someone else has cordoned that.
 * - `holdingStorage`: it would stay, must not be deleted, and keeps a storage daemon on the node.
 * - `impossible`, `exhausted`: its budget allows no eviction, ever or for now.
 */
export type Obstacle = 'lost' | 'degraded' | 'keptOut' | 'holdingStorage' | 'impossible' | 'exhausted';

/** The pods, by the blocks that they cause. The plan announces what the drain then does, because both ask this. */
export function obstaclesOf(
  observation: Observation,
  pods: readonly DrainedPod[] = workloadsOf(observation).pods,
): Record<Obstacle, DrainedPod[]> {
  const { operation, machines } = observation;
  const guarded = pods.filter(({ owner }) => operation.spec.drain !== 'Never' && !isExpendable(operation, owner));
  const drained = drainsNodes(observation) ? pods : [];
  const mustLeave = drained.filter((pod) => pod.servesVolumes || guarded.includes(pod));
  const stays = (pod: DrainedPod): boolean =>
    isStuck(pod) || wayOf(operation, pod) === 'stays' || (pod.budget === 'exhausted' && !mustLeave.includes(pod));
  const cordoned = machines.filter(({ node }) => node.known && node.value?.cordoned && !node.value.cordonedByUs);
  return {
    lost: guarded.filter(({ cannotReturn }) => cannotReturn),
    degraded: guarded.filter((pod) => costOf(pod) === 'degraded'),
    keptOut: drained
      .filter((pod) => guarded.includes(pod) && cordoned.some(({ name }) => name === pod.node))
      .filter((pod) => pod.isTied && pod.replicas && !pod.bypassesCordon && wayOf(operation, pod) !== 'stays'),
    holdingStorage: drained.filter((pod) => pod.holdsDaemon?.loss && stays(pod)),
    impossible: mustLeave.filter(({ budget }) => budget === 'impossible'),
    exhausted: mustLeave.filter(({ budget }) => budget === 'exhausted'),
  };
}

const HELD_POD = ' A terminating pod counts as one until it is gone, so clear what holds it, such as a finalizer.';

/** Holds the reboot of a node while it would lose a workload, or the majority of one that is already degraded. */
export function workloadsSurvive(context: Context, node: string): Decision | undefined {
  const { lost, degraded } = obstaclesOf(context.observation);
  if (lost.length > 0) {
    const blocker = wouldBeLost(context, node, lost);
    return lost.some(isLostForGood) ? blockedBy(blocker) : awaitRecovery(context, blocker, []);
  }
  if (degraded.length === 0) return undefined;
  const blocker: Blocker = {
    reason: 'DrainingControlPlane',
    subject: { node },
    message: `${node}: its reboot would take the majority from ${readyText(degraded)}`,
    remedies: [
      fix(
        `Repair the replicas that are not ready.${degraded.some(({ replicas }) => replicas?.vacancies) ? HELD_POD : ''}`,
      ),
      skipping(context, 'Reboot anyway. A workload that needs a quorum stops until its pod is back.', degraded),
    ],
  };
  return awaitRecovery(context, blocker, degraded);
}

/** Blocks before a drain that could not end, or whose pods could not return. It would keep workloads down for nothing. */
export function drainCanEnd(context: Context, node: string): Decision | undefined {
  const { keptOut, holdingStorage, impossible, exhausted } = obstaclesOf(context.observation);
  if (keptOut.length > 0) return blockedBy(cordonedByOwner(context, node, keptOut));
  if (context.status.drainStartedAt !== undefined) return undefined;
  if (holdingStorage.length > 0) return holdsStorageForGood(node, holdingStorage);
  const blocker = (stuck: readonly DrainedPod[], names: string): Blocker => ({
    reason: 'DrainingControlPlane',
    subject: { node },
    message: `${node}: its drain could not finish, because a PodDisruptionBudget allows no eviction of ${names}`,
    ...remediesFor(context, stuck),
  });
  if (impossible.length > 0)
    return blockedBy(blocker(impossible, someNames(impossible.map((each) => each.pod + lastCopiesText(each)))));
  return exhausted.length > 0 ? awaitRecovery(context, blocker(exhausted, readyText(exhausted)), exhausted) : undefined;
}

/** Ichor never removes someone else's cordon, so it would keep evicted pods down after the reboot. */
function cordonedByOwner(context: Context, node: string, pods: readonly DrainedPod[]): Blocker {
  return {
    reason: 'ControlPlaneCordoned',
    subject: { node },
    message: `${node} was cordoned outside this rotation, so these workloads could not return after its drain: ${workloadNames(pods.map(({ owner }) => owner))}`,
    remedies: [
      { action: 'uncordon', node, description: `Run kubectl uncordon ${node}.` },
      skipping(context, 'Reboot anyway. These workloads stay down until you uncordon the node.', pods),
    ],
  };
}

/** Gives a fault time to pass. Blocks at once if a replica of one of `pods` was unready before the operation. */
function awaitRecovery(context: Context, blocker: Blocker, pods: readonly DrainedPod[]): Decision {
  const createdAt = Date.parse(context.observation.operation.metadata.creationTimestamp);
  if (pods.some(({ replicas }) => (replicas?.unreadySince ?? Infinity) < createdAt)) return blockedBy(blocker);
  return waitAtMost(context, blocker, { limitMs: context.settings.drainDeadlineMs, recheckAfterMs: RECHECK_MS });
}
