import type { Context } from '../context.ts';
import { blockedBy, type Decision, updateStatus, waitFor } from '../decision.ts';
import { unreadable } from '../hold.ts';
import { someNames } from '../names.ts';
import { workloadsOf } from '../reboot/model.ts';
import { shownName, workloadNames } from '../workloads/names.ts';
import { evict, keptDown } from './evict.ts';
import type { DrainedPod, Outage } from './model.ts';
import { isDownUntilReboot, unstarted } from './moves.ts';
import { oldPodsOf } from './old-pods.ts';
import { isLate, isStartOverdue, progressOf } from './progress.ts';
import { holdsMajority } from './replicas.ts';
import { holdsStorageForGood } from './stuck-pods.ts';
import { type Ways, wayOf } from './ways.ts';
import { isExpendable, isLostForGood, wouldBeLost } from './workloads.ts';

// The files of this folder, in the order of a drain:
// 1. policy.ts and attempts.ts say whether the node may be drained.
// 2. obstacles.ts checks that the drain can end, and loses no workload.
// 3. cordon.ts begins it.
// 4. ways.ts gives each pod its way, rounds.ts and moves.ts choose the next pods, and evict.ts evicts them.
// 5. progress.ts says when the drain has stalled.
// 6. release.ts returns the node to service, however the drain has ended.

const REASON = 'DrainingControlPlane';

/** Empties a cordoned node. */
export function drain(context: Context, name: string): Decision | undefined {
  const { kubernetes, reboot, operation } = context.observation;
  const { draining } = kubernetes;
  if (draining === undefined) return waitFor({ reason: REASON, message: `${name}: listing its pods` });
  if (!draining.known) return unreadable(context, `pods of ${name}`, draining);
  if ((draining.value.length > 0 || context.status.takenDown?.length) && reboot?.workloads?.known === false)
    return unreadable(context, `workloads of ${name}`, reboot.workloads);
  const { pods: known, down: outages } = workloadsOf(context.observation);
  const pods = draining.value.map((each) => {
    const pod = known.find(({ pod }) => pod === each.pod) ?? unexamined(each.pod, name);
    const isGuarded = !isExpendable(operation, pod.owner);
    return { ...pod, ...each, holdsMajority: isGuarded && holdsMajority(pod, outages) };
  });
  const lost = pods.filter((each) => isLostForGood(each) && !isExpendable(operation, each.owner));
  if (lost.length > 0) return blockedBy(wouldBeLost(context, name, lost));

  const down = outages.map((each) => withStuckPods(each, pods));
  const ways = waysOf(context, pods, down);
  const { stays = [] } = ways;
  const learned = learnTies(context, name, outages);
  if (learned !== undefined || stays.length === pods.length) return learned ?? movedPodsStart(context, pods, down);
  return holdsStorageForGood(name, stays) ?? evict(context, name, ways, down);
}

/**
 * Holds the reboot until each moved pod has started, because a volume detaches only from a node that is up. A pod that
 * waits for the node ends this, and so does the drain's timeout.
 */
function movedPodsStart(context: Context, pods: readonly DrainedPod[], down: readonly Outage[]): Decision | undefined {
  const awaited = unstarted(context, down);
  if (awaited.length === 0 || down.some((each) => isDownUntilReboot(context, each))) return undefined;
  const message = `waiting for moved pods to start: ${workloadNames(awaited.map(({ owner }) => owner))}`;
  const progress = progressOf(context, pods, down);
  if (progress !== undefined) return updateStatus(REASON, message, progress);
  return isStartOverdue(context) ? undefined : waitFor({ reason: REASON, message });
}

/** A pod that only the node's listing shows, because it came or went between two reads. */
function unexamined(pod: string, node: string): DrainedPod {
  const facts = { isTied: false, startMs: 0, graceMs: 0, servesVolumes: false, budgets: [], product: {} };
  return { pod, node, owner: pod, state: 'ready', ...facts };
}

/** Only the reboot ends a pod that does not stop, so its workload waits for the node like one that finds no other. */
function withStuckPods(outage: Outage, pods: readonly DrainedPod[]): Outage {
  return outage.state === 'starting' && oldPodsOf(outage, pods).areStuck ? { ...outage, state: 'unplaced' } : outage;
}

function waysOf(context: Context, pods: readonly DrainedPod[], down: readonly Outage[]): Ways {
  const { operation } = context.observation;
  const recovering = down.filter(({ state }) => state !== 'unplaced').map(({ owner }) => owner);
  return Object.groupBy(pods, (pod) => wayOf(operation, pod, { isLate: isLate(context, pod), recovering }));
}

/** Records the workloads whose only pod found no other node. From now on they go last, like any other tied pod. */
function learnTies(context: Context, node: string, down: readonly Outage[]): Decision | undefined {
  const { takenDown = [], tiedWorkloads = [] } = context.status;
  const learned = down
    .filter((each) => isDownUntilReboot(context, each) && takenDown.some(({ owner }) => owner === each.owner))
    .flatMap(({ owner }) => (tiedWorkloads.includes(owner) ? [] : owner));
  if (learned.length === 0) return undefined;
  const message = `${node}: no other node can run ${someNames(learned.map(shownName))}`;
  return updateStatus(REASON, message, {
    tiedWorkloads: [...tiedWorkloads, ...learned],
    ...keptDown(context, learned),
  });
}
