import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import type { Context } from '../context.ts';
import type { StatusPatch } from '../decision.ts';
import { wallTime } from '../wall-time.ts';
import { START_MARGIN_MS } from '../workloads/model.ts';
import type { DrainedPod, Outage } from './model.ts';
import { hasReached } from './progress.ts';
import { majorityOf } from './replicas.ts';
import { wayOf } from './ways.ts';
import { isExpendable } from './workloads.ts';

/** One round of a drain. */
export interface Round {
  /** The pods to evict now. */
  readonly going: readonly DrainedPod[];
  /** The workloads that other pods wait for. */
  readonly awaited?: readonly Outage[];
  readonly mark?: StatusPatch;
}

/** The time to stop a pod, and to notice that its replacement is ready. */
const MOVE_MS = 5_000;

/** Chooses among the pods that move. A workload's replicas take turns, and single replicas go in growing batches. */
export function nextMoves(context: Context, pods: readonly DrainedPod[], down: readonly Outage[]): Round {
  const { takenDown = [], readyBefore, drainBatch = 1 } = context.status;
  const { operation, now } = context.observation;
  const { skipped = [], guarded = [] } = Object.groupBy(pods, ({ owner }) =>
    isExpendable(operation, owner) ? 'skipped' : 'guarded',
  );
  const turns = [...Map.groupBy(guarded, ({ owner }) => owner).values()].map((own) => turnOf(context, own, down));
  const { singles = [], others = [] } = Object.groupBy(
    turns.flatMap(({ going }) => going).filter(({ cannotReturn, holdsMajority }) => !cannotReturn && !holdsMajority),
    (pod) => (isSingle(pod) ? 'singles' : 'others'),
  );

  const wasTaken = ({ owner }: { readonly owner: string }): boolean => takenDown.some((each) => each.owner === owner);
  const readyOf = (owner: string): number | undefined => readyBefore?.find((each) => each.owner === owner)?.ready;
  const missed = returning(context, down).filter(
    ({ owner, state }) => state === 'broken' || (readyOf(owner) ?? 1) === 1,
  );
  // A batch is over once all its pods have left and are back.
  const begun = singles.filter(wasTaken);
  const { batch, nextSize } = batchOf(begun.length > 0 || missed.length > 0 ? [] : singles, drainBatch);

  const leaving = [...others, ...begun, ...batch];
  const added = leaving.filter((pod) => pod.replicas && !wasTaken(pod) && (!readyBefore || readyOf(pod.owner)));
  const at = new Date(now).toISOString();
  const taken = [...new Set(added.map(({ owner }) => owner))].map((owner) => ({ owner, at }));
  return {
    going: [...skipped, ...leaving],
    awaited: [...new Set([...turns.flatMap(({ awaited = [] }) => awaited), ...(singles.length > 0 ? missed : [])])],
    mark: {
      ...(taken.length > 0 && { takenDown: [...takenDown, ...taken] }),
      ...(batch.length > 0 && { drainBatch: nextSize }),
    },
  };
}

/** The next batch of single replicas. Each pod that it moves makes the following batch larger by one. */
function batchOf(singles: readonly DrainedPod[], size: number): { batch: DrainedPod[]; nextSize: number } {
  const batch = refusedLast(singles).slice(0, size);
  return { batch, nextSize: size + batch.length };
}

/**
 * The workloads that this drain has moved, and that can come back without the node. While another is down until the
 * reboot, a pod that runs but is not ready may be waiting for that one, so it is not awaited.
 */
export function returning(context: Context, down: readonly Outage[]): Outage[] {
  const { status, observation } = context;
  const isRebootDue = down.some((each) => isDownUntilReboot(context, each));
  return down.filter(
    ({ owner, state, hasRun }) =>
      state !== 'unplaced' &&
      !(isRebootDue && state === 'starting' && hasRun) &&
      status.takenDown?.some((each) => each.owner === owner) &&
      !isExpendable(observation.operation, owner),
  );
}

/** Those of the returning workloads whose volumes may not have moved yet. */
export function unstarted(context: Context, down: readonly Outage[]): Outage[] {
  return returning(context, down).filter((each) => !hasReached(each, 'started', 'unplaced'));
}

/** Whether a workload has no ready pod, and only the drained node can run a new one. */
export function isDownUntilReboot({ status }: Context, { owner, state, missing }: Outage): boolean {
  return state === 'unplaced' && missing >= (status.readyBefore?.find((each) => each.owner === owner)?.ready ?? 1);
}

/** Lets a workload's pods leave one at a time, unless the rest are a majority. A Deployment may need one too. */
function turnOf({ status, observation }: Context, pods: readonly DrainedPod[], down: readonly Outage[]): Round {
  const ready = refusedLast(pods.filter(({ state }) => state === 'ready'));
  const [first] = ready;
  if (first?.replicas === undefined) return { going: pods };
  const { owner, replicas, startMs } = first;
  const size = Math.max(replicas.size, status.readyBefore?.find((each) => each.owner === owner)?.ready ?? 0);
  if (replicas.ready - ready.length >= majorityOf(size)) return { going: pods };
  const awaited = down.filter((each) => each.owner === owner && each.state !== 'unplaced');
  const isStarting = wallTime(observation) - (replicas.startingSince ?? 0) < 2 * startMs + START_MARGIN_MS;
  return awaited.length > 0 || isStarting ? { going: [], awaited } : { going: [first] };
}

/** Whether its eviction takes its workload down. */
function isSingle({ state, replicas }: DrainedPod): boolean {
  return state === 'ready' && replicas?.ready === 1;
}

/** An operator frees a primary only once the other pods have moved. */
export function refusedLast(pods: readonly DrainedPod[]): DrainedPod[] {
  return pods.toSorted((a, b) => Number(a.refusal !== undefined) - Number(b.refusal !== undefined));
}

/** Estimates what the pods on all these nodes add to a round of reboots. It cannot tell where a moved pod lands. */
export function movesMs(operation: TalosOperation, pods: readonly DrainedPod[]): number {
  const awaited = pods.filter((pod) => pod.replicas && pod.state === 'ready' && !isExpendable(operation, pod.owner));
  const slowest = (some: readonly DrainedPod[]): number => Math.max(0, ...some.map(({ startMs }) => startMs + MOVE_MS));
  let [totalMs, size] = [0, 1];
  for (const onNode of Map.groupBy(awaited, ({ node }) => node).values()) {
    const { moves = [], ...tied } = Object.groupBy(onNode, (pod) => wayOf(operation, pod));
    let batchesMs = 0;
    for (let queue = moves.filter(isSingle); queue.length > 0;) {
      const { batch, nextSize } = batchOf(queue, size);
      [queue, size] = [queue.filter((pod) => !batch.includes(pod)), nextSize];
      batchesMs += slowest(batch);
    }
    const turnsMs = [...Map.groupBy(moves, ({ owner }) => owner).values()].map((own) => own.length * slowest(own));
    // Without tied pods, the reboot waits for the last pods to start.
    const lastMs = slowest(Object.values(tied).flat()) || MOVE_MS;
    totalMs += Math.max(batchesMs, ...turnsMs) + lastMs;
  }
  return totalMs;
}
