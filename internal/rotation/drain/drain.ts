import { type Context, elapsedSince, timestamp } from '../context.ts';
import {
  act,
  BLOCKED_RECHECK_MS,
  type Blocker,
  blockedBy,
  type Decision,
  type Effect,
  updateStatus,
  waitFor,
} from '../decision.ts';
import { unreadable } from '../hold.ts';
import { someNames } from '../names.ts';
import type { DrainedPod, Outage } from '../reboot/model.ts';
import { isUrgent } from '../workloads/restart.ts';
import { nextMoves, type Round, returning } from './moves.ts';
import { stall } from './stall.ts';
import { heldText, holdsStorageForGood, remediesFor } from './stuck-pods.ts';
import { type Way, wayOf } from './ways.ts';
import { isExpendable, isLostForGood, notBack, wouldBeLost } from './workloads.ts';

/** The interval between evictions that were refused. */
const DRAIN_RETRY_MS = 5_000;

type Ways = Partial<Record<Way, readonly DrainedPod[]>>;

/** Empties a cordoned node. */
export function drain(context: Context, name: string): Decision | undefined {
  const { kubernetes, reboot, operation } = context.observation;
  const { draining } = kubernetes;
  if (draining === undefined) return waitFor({ reason: 'DrainingControlPlane', message: `${name}: listing its pods` });
  if (!draining.known) return unreadable(context, `pods of ${name}`, draining);
  if (draining.value.length === 0) return undefined;
  if (reboot?.workloads?.known === false) return unreadable(context, `workloads of ${name}`, reboot.workloads);
  const { pods: known = [], down = [] } = reboot?.workloads?.value ?? {};
  const pods = draining.value.map((each) => ({
    ...(known.find(({ pod }) => pod === each.pod) ?? unexamined(each.pod, name)),
    ...each,
  }));
  const lost = pods.filter((each) => isLostForGood(each) && !isExpendable(operation, each.owner));
  if (lost.length > 0) return blockedBy(wouldBeLost(context, name, lost));

  const recovering = down.filter(({ state }) => state !== 'unplaced').map(({ owner }) => owner);
  const progress = { isLate: sinceProgress(context) > context.settings.drainDeadlineMs, recovering };
  const ways: Ways = Object.groupBy(pods, (pod) => wayOf(operation, pod, progress));
  if (ways.stays?.length === pods.length) return undefined;
  return (
    holdsStorageForGood(name, ways.stays ?? []) ?? noteReturns(context, pods, down) ?? evict(context, name, ways, down)
  );
}

/** A workload that is back is progress, because those that are still awaited may have needed it to start. */
function noteReturns(context: Context, pods: readonly DrainedPod[], down: readonly Outage[]): Decision | undefined {
  const { takenDown = [] } = context.status;
  const open = takenDown.filter(({ owner }) => [...pods, ...down].some((each) => each.owner === owner));
  const awaited = returning(context, down);
  if (open.length === takenDown.length || awaited.length === 0) return undefined;
  const { reason, message } = notBack(context, awaited);
  return updateStatus(reason, message, { takenDown: open, drainProgressAt: timestamp(context) });
}

/** A pod that only the node's listing shows, because it came or went between two reads. */
function unexamined(pod: string, node: string): DrainedPod {
  return {
    pod,
    node,
    owner: pod,
    state: 'ready',
    isTied: false,
    startMs: 0,
    servesVolumes: false,
    budgets: [],
    product: {},
  };
}

/** A leak response counts from the start of the drain, so that no pod can prolong it. */
function sinceProgress(context: Context): number {
  const { drainStartedAt, drainProgressAt = drainStartedAt } = context.status;
  return elapsedSince(context, isUrgent(context.observation.operation) ? drainStartedAt : drainProgressAt);
}

/** The order of a drain. Nothing that needs the node stops until the rest have moved, and are back. */
function nextRound(context: Context, { moves = [], last = [], storage = [] }: Ways, down: readonly Outage[]): Round {
  const { operation } = context.observation;
  if (isUrgent(operation)) return { going: [...moves, ...last, ...storage] };
  if (moves.length > 0) return nextMoves(context, moves, down);
  const awaited = returning(context, down);
  if (awaited.length > 0) return { going: [], awaited };
  // From here on nothing is awaited, because a workload that has moved may need one that is about to stop.
  const mark = { takenDown: undefined };
  if (last.length === 0) return { going: storage, mark };
  const mustWait = ({ owner, refusal, budget, cannotReturn }: DrainedPod): boolean =>
    (refusal?.isByBudget && budget !== 'operated') || (cannotReturn !== undefined && !isExpendable(operation, owner));
  if (last.some(mustWait)) return { going: [] };
  // An operator may need a real request before it frees its pod.
  const refused = last.filter(({ refusal }) => refusal !== undefined);
  return refused.length > 0 ? { going: refused } : { going: last, mark };
}

/** Takes the next round, waits, or ends a drain that has stalled. */
function evict(context: Context, name: string, ways: Ways, down: readonly Outage[]): Decision {
  const { moves = [], last = [], storage = [], stays = [] } = ways;
  const { going, awaited = [], mark } = nextRound(context, ways, down);
  const leaving = [...moves, ...last, ...storage];
  // Deleting a pod overrides its budget, so it comes last.
  const force = leaving.length === storage.length ? stays.filter(({ holdsDaemon }) => holdsDaemon) : [];
  const asked = [...going.filter(({ state }) => state !== 'terminating'), ...force];
  const current = [moves, last, storage].find((pods) => pods.length > 0) ?? [];
  const held = current.filter((pod) => heldText(pod) !== undefined);

  const isLeak = isUrgent(context.observation.operation);
  const isRepeat = asked.every(({ heldBy }) => heldBy !== undefined);
  // A leak response frees the volumes only at the deadline, and the storage daemons need time after that.
  const isOverdue = isRepeat && sinceProgress(context) > context.settings.drainDeadlineMs * (isLeak ? 2 : 1);
  if (isOverdue && !isLeak)
    return stall(context, name, { held: held.length + awaited.length > 0 ? held : current, awaited, down });

  const text =
    asked.length === 0 && awaited.length > 0
      ? notBack(context, awaited).message
      : `${name}: ${roundText(leaving, held[0] ?? going[0], force)}`;
  const message = isOverdue ? `${text}; expected it to be empty by now` : text;
  const blocker: Blocker = { reason: 'DrainingControlPlane', message, ...remediesFor(context, leaving) };
  const pauseMs = isOverdue ? BLOCKED_RECHECK_MS : DRAIN_RETRY_MS;
  if (asked.length === 0 || (isRepeat && elapsedSince(context, context.status.drainTriedAt) < pauseMs))
    return (isOverdue ? blockedBy : waitFor)(blocker);

  const pods = [...leaving, ...stays];
  const effect = drainEffect(
    name,
    pods.filter((pod) => !asked.includes(pod)),
    force,
  );
  return act(effect, blocker.reason, message, {
    mark: { ...mark, drainTriedAt: timestamp(context), drainCutoff: context.status.drainCutoff ?? cutoffOf(pods) },
    ...(isOverdue && { isRetry: true }),
  });
}

function drainEffect(machine: string, spare: readonly DrainedPod[], force: readonly DrainedPod[]): Effect {
  return {
    kind: 'drain',
    machine,
    ...(spare.length > 0 && { spare: spare.map(({ pod }) => pod).sort() }),
    ...(force.length > 0 && { force: force.map(({ pod }) => pod) }),
  };
}

/** Limits the drain to the pods that exist at its first round. Creation times have only whole seconds. */
function cutoffOf(pods: readonly DrainedPod[]): string {
  return new Date(Math.max(...pods.map(({ createdAt = 0 }) => createdAt)) + 1_000).toISOString();
}

function roundText(leaving: readonly DrainedPod[], named = leaving[0], force: readonly DrainedPod[] = []): string {
  if (force.length > 0)
    return `deleting ${someNames(force.map(({ pod }) => pod))}, whose volumes keep ${named?.pod} on the node`;
  const pods = leaving.length === 1 ? '1 pod' : `${leaving.length} pods`;
  const cause = named && heldText(named);
  return `${pods} to evict, including ${named?.pod}${cause ? `, ${cause}` : ''}`;
}
