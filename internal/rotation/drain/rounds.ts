import type { Context } from '../context.ts';
import { isUrgent } from '../workloads/restart.ts';
import type { DrainedPod, Outage } from './model.ts';
import { isDownUntilReboot, nextMoves, type Round, refusedLast, returning, unstarted } from './moves.ts';
import { shorterTimeoutMs } from './policy.ts';
import { isStartOverdue, progressOf } from './progress.ts';
import type { Ways } from './ways.ts';
import { isExpendable } from './workloads.ts';

/** Kubernetes' default. */
const USUAL_GRACE_MS = 30_000;

/** The order of a drain. Nothing that needs the node stops until the rest have moved, and are back. */
export function nextRound(context: Context, ways: Ways, down: readonly Outage[]): Round {
  const { moves = [], last = [], storage = [] } = ways;
  const { operation } = context.observation;
  if (isUrgent(operation)) return { going: [...moves, ...last, ...storage] };
  if (moves.length > 0) return movesByRoom(context, ways, down);
  const awaited = returning(context, down);
  if (awaited.length > 0) return { going: [], awaited };
  const inTurn = last.filter(takesTurns);
  if (inTurn.length > 0) return nextMoves(context, inTurn, down);
  // From here on nothing is awaited, because a workload that has moved may need one that is about to stop.
  const mark = { takenDown: undefined };
  if (last.length === 0) return { going: storage.filter(({ holdsMajority }) => !holdsMajority), mark };
  const mustWait = ({ owner, refusal, budget, cannotReturn, holdsMajority }: DrainedPod): boolean =>
    holdsMajority ||
    (refusal?.isByBudget && budget !== 'operated') ||
    (cannotReturn !== undefined && !isExpendable(operation, owner));
  if (last.some(mustWait)) return { going: [] };
  // An operator may need a real request before it frees its pod.
  const refused = last.filter(({ refusal }) => refusal !== undefined);
  if (refused.length > 0) return { going: refused };
  // The others keep running while these use their grace periods.
  const slow = last.filter(({ graceMs }) => graceMs > shorterTimeoutMs(operation, context.settings));
  return { going: slow.length > 0 ? slow : last, mark };
}

/** A budget may let only one replica go at a time. That suffices for tied pods that come back despite the cordon. */
function takesTurns({ bypassesCordon, budgets, replicas }: DrainedPod): boolean {
  return bypassesCordon === true && budgets.length > 0 && (replicas?.here.length ?? 0) > 1;
}

/**
 * Pods that may find no room move last, because they would be down for the rest of the drain. The usual order stays:
 * - if their priorities differ, because some may preempt, and the rest would still be down while those start;
 * - once another workload is down until the reboot, because holding them back would prolong that outage.
 */
function movesByRoom(context: Context, ways: Ways, down: readonly Outage[]): Round {
  const { moves: pods = [], last } = ways;
  const lacking = pods.filter(({ lacksRoom, mayPreempt }) => lacksRoom && !mayPreempt);
  if (lacking.length === 0 || down.some((each) => isDownUntilReboot(context, each)))
    return nextMoves(context, pods, down);
  const owners = new Set(lacking.map(({ owner }) => owner));
  // An operator may refuse to free a primary until its other pods have moved.
  const first = pods.filter(({ lacksRoom, refusal, owner }) => !lacksRoom && !(refusal && owners.has(owner)));
  const spares = sparesOf(lacking, down);
  // These take no room from the others. Leaving at their usual time, they also alert an autoscaler.
  first.push(...spares.filter(({ fitsNowhere }) => fitsNowhere));
  if (first.length > 0) return nextMoves(context, first, down);
  // The other pods without room keep running while a spare replica uses a long grace period.
  const slow = lacking.filter(
    (pod) => pod.graceMs > USUAL_GRACE_MS && (spares.includes(pod) || isSpareStopping(context, pod, down)),
  );
  if (slow.length > 0) return nextMoves(context, slow, down);
  const round = nextMoves(context, pods, down);
  // Whatever the tied pods or the reboot would wait for comes first.
  const moved = last ? returning(context, down) : unstarted(context, down);
  const awaited = [...new Set([...(round.awaited ?? []), ...moved])];
  const isOverdue = isStartOverdue(context) && !progressOf(context, Object.values(ways).flat(), down);
  return awaited.length === 0 || isOverdue ? round : { going: [], awaited };
}

/** One replica of each workload that has several, all ready. */
function sparesOf(lacking: readonly DrainedPod[], down: readonly Outage[]): DrainedPod[] {
  const spare = lacking.filter(
    ({ state, owner, replicas }) =>
      state === 'ready' &&
      replicas !== undefined &&
      replicas.ready >= Math.max(2, replicas.size) &&
      !down.some((each) => each.owner === owner),
  );
  return [...Map.groupBy(spare, ({ owner }) => owner).values()].flatMap((own) => refusedLast(own).slice(0, 1));
}

function isSpareStopping({ status }: Context, { state, owner }: DrainedPod, down: readonly Outage[]): boolean {
  const ready = status.readyBefore?.find((each) => each.owner === owner)?.ready ?? 1;
  return state === 'terminating' && ready > 1 && down.some((each) => each.owner === owner && each.missing === 1);
}
