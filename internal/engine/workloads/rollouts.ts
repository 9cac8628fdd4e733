import type { OperationSpec } from '../../../api/v1alpha1/index.ts';
import {
  type CoveringBudget,
  coveringBudgets,
  createPlacement,
  isKubeError,
  isRestartAfter,
  type KubeClient,
  listWorkloadPods,
  type Placement,
  readWorkload,
  restartAskedAt,
  rolloutState,
  type StalePods,
  SYSTEM_ROLES,
  type WorkloadName,
  type WorkloadObject,
  wantedPods,
  whyNotRestartable,
} from '../../../pkg/kube/index.ts';
import { isRestartedBy, type StaleWorkload, sharesBudget } from '../../rotation/workloads/model.ts';
import { type EvictionProgress, firstRestartStep, nextRestartStep, type Subject } from './evictions.ts';
import { ownerText, parseOwner } from './owner.ts';
import type { RestartRequest, RestartRequests } from './requests.ts';
import { mayHaveStalled, whyStalled } from './stalls.ts';

/** A workload that needs a restart, and what was last read about its rollout. */
export interface Entry {
  readonly namespace: string;
  readonly workload: StaleWorkload;
  rollout?: Rollout | undefined;
  readAt?: number;
}

type Rollout = EvictionProgress | 'replaced';

/** The input for reading workloads' rollouts. Times are on the operation's clock, in ms since the epoch. */
export interface RolloutQuery {
  readonly policy: OperationSpec['restartWorkloads'];
  readonly now: number;
  /** The time from which new pods in a namespace get the new CA, or a token of the new service-account key. */
  readonly changedAt: (namespace: string) => number;
  readonly requests: RestartRequests;
  /** Nodes whose pods may never be replaced. */
  readonly excluded?: readonly string[] | undefined;
  readonly leavesUnready?: Subject['leavesUnready'];
  /** The allowance for clock skew: a pod created within this time after `changedAt` still needs a restart. */
  readonly skewMs?: number;
}

interface Restart extends Pick<RolloutQuery, 'excluded'> {
  readonly request: RestartRequest | undefined;
  /** A restart was requested, but the workload no longer has the restart annotation. */
  readonly isUndone: boolean;
}

const HELD_RECHECK_MS = 20_000;

/** How long a budget's status may take to count the new pods of a finished restart. */
const BUDGET_LAG_MS = 30_000;

/**
 * The workloads that are left, in restart order. Reads the rollouts in progress and the next workload that can start
 * one, and notes the result in `entries`. The rest wait for their turn.
 */
export async function readRollouts(
  client: KubeClient,
  query: RolloutQuery,
  entries: readonly Entry[],
): Promise<StaleWorkload[]> {
  const all = inRestartOrder([...entries, ...awaitingNewPods(query, entries)]);
  const selected = all.filter((each) => each.rollout !== 'replaced' && isRestartedBy(query.policy, each.workload));
  const placement = createPlacement(client);
  const read = async (entry: Entry): Promise<void> => {
    entry.rollout = await readRollout(client, placement, query, entry);
    entry.readAt = query.now;
  };
  const [started, waiting] = partition(selected, (each) => requestOf(query, each) !== undefined);
  for (const entry of started) await read(entry);
  // Recheck the waiting workloads at once if a restart has finished, because it may have freed a PodDisruptionBudget.
  const recheckMs = started.some(({ rollout }) => rollout === 'replaced') ? 0 : HELD_RECHECK_MS;
  for (const entry of waiting) {
    const { rollout, readAt = 0 } = entry;
    if (rollout === undefined) continue;
    if (rollout === 'replaced' || rollout.heldBy === undefined || query.now - readAt >= recheckMs) await read(entry);
  }
  const nextToStart = (): Entry | undefined => selected.find(({ rollout }) => canStart(rollout, selected));
  for (let next = nextToStart(); next !== undefined && next.rollout === undefined; next = nextToStart())
    await read(next);
  return all.flatMap(({ workload, rollout }) => (rollout === 'replaced' ? [] : [{ ...workload, ...rollout }]));
}

function partition<T>(items: readonly T[], test: (item: T) => boolean): [T[], T[]] {
  return [items.filter(test), items.filter((item) => !test(item))];
}

/**
 * The workloads whose restart is unfinished although they have no stale pod left, as when the last one is terminating.
 */
function awaitingNewPods(query: RolloutQuery, entries: readonly Entry[]): Entry[] {
  const listed = new Set(entries.map(({ workload }) => workload.owner));
  return [...query.requests]
    .filter(([owner, { isFinished }]) => !isFinished && !listed.has(owner))
    .map(([owner, { system }]) => ({
      namespace: parseOwner(owner).namespace,
      workload: { owner, pods: 0, restartable: true, ...(system && { system }) },
    }))
    .filter((each) => isRestartedBy(query.policy, each.workload) && requestOf(query, each) !== undefined);
}

function requestOf({ requests, changedAt }: RolloutQuery, { namespace, workload }: Entry): RestartRequest | undefined {
  const request = requests.get(workload.owner);
  return isRestartAfter(request?.at, changedAt(namespace)) ? request : undefined;
}

function inRestartOrder(entries: Entry[]): Entry[] {
  const rank = ({ workload: { system } }: Entry): number =>
    system === undefined ? SYSTEM_ROLES.length : SYSTEM_ROLES.indexOf(system);
  return entries.sort((a, b) => rank(a) - rank(b));
}

function canStart(rollout: Rollout | undefined, all: readonly Entry[]): boolean {
  if (rollout === undefined) return true;
  if (rollout === 'replaced' || rollout.restart !== undefined || rollout.heldBy !== undefined) return false;
  return !all.some(({ rollout: other }) => other !== 'replaced' && other?.restart && sharesBudget(rollout, other));
}

/**
 * Reads the progress of a workload's restart. Returns `replaced` if the workload is gone, or has finished a restart
 * that was requested after the CA or key changed.
 */
async function readRollout(
  client: KubeClient,
  placement: Placement,
  query: RolloutQuery,
  entry: Entry,
): Promise<Rollout> {
  const request = requestOf(query, entry);
  if (request?.isFinished) return 'replaced';
  const name = parseOwner(entry.workload.owner);
  const object = await readWorkload(client, name).catch((error: unknown) => {
    if (!isKubeError(error, 'not-found')) throw error;
  });
  if (object === undefined) {
    query.requests.delete(entry.workload.owner);
    return 'replaced';
  }
  const why = whyNotRestartable(object);
  if (why !== undefined) return { heldBy: why };
  const { now, leavesUnready } = query;
  const subject = { client, placement, name, object, now, leavesUnready, changedAt: query.changedAt(name.namespace) };
  const progress = await progressOf(subject, query, request);
  if (progress === 'replaced' && request === undefined) return progress;
  return withBudgets(progress, await coveringBudgets(client, name.namespace, object), subject, request);
}

/** An exhausted PodDisruptionBudget blocks the next step, unless its status may just be lagging behind the new pods. */
function withBudgets(
  progress: Rollout,
  covering: readonly CoveringBudget[],
  { name, now }: Subject,
  request: RestartRequest | undefined,
): Rollout {
  const budgets = covering.length === 0 ? {} : { budgets: covering.map((each) => `${name.namespace}/${each.name}`) };
  const heldBy = heldByBudget(covering);
  if (progress !== 'replaced' && (progress.restart || progress.heldBy)) return { ...progress, ...budgets };
  if (request !== undefined && heldBy !== undefined && (progress === 'replaced' || request.evictedAt !== undefined)) {
    request.replacedAt ??= now;
    if (now - request.replacedAt < BUDGET_LAG_MS)
      return { ...budgets, restart: { message: heldBy, since: request.replacedAt } };
  }
  if (progress !== 'replaced') return { ...progress, ...budgets, ...(heldBy && { heldBy }) };
  if (request !== undefined) request.isFinished = true;
  return progress;
}

async function progressOf(
  subject: Subject,
  { excluded, skewMs }: RolloutQuery,
  request: RestartRequest | undefined,
): Promise<Rollout> {
  const { client, name, object, now, changedAt } = subject;
  if (request?.ready !== undefined) return nextRestartStep(subject, request, skewMs);
  const annotated = restartAskedAt(object);
  const since = isRestartAfter(annotated, changedAt) ? annotated : undefined;
  const isUndone = request !== undefined && since === undefined;
  const byPods = await progressByPods(client, name, object, { request, isUndone, excluded });
  if (byPods === undefined && since === undefined) return firstRestartStep(subject);
  const rollout = rolloutState(name.kind, object);
  const progress =
    byPods ?? (rollout.done ? 'replaced' : { restart: { message: rollout.message, ...(since && { since }) } });
  const began = progress === 'replaced' ? undefined : progress.restart?.since;
  if (began === undefined || !mayHaveStalled(began, now)) return progress;
  const pods = await listWorkloadPods(client, name, object);
  const heldBy = whyStalled(
    object,
    pods.filter(({ node = '' }) => !excluded?.includes(node)),
    now,
  );
  return heldBy === undefined ? progress : { heldBy, stalled: 'by-restart' };
}

/**
 * Judges a restart by its pods where the workload's status cannot tell. `undefined` for any other workload.
 *
 * - Something removed the annotation that Ichor wrote, and would remove the next one too. The old pods are evicted.
 * - A pod on an excluded node may never become available or go away. A Deployment rolls past it, and a DaemonSet stops,
 *   so its other pods are evicted. A StatefulSet might not recreate an evicted pod.
 */
async function progressByPods(
  client: KubeClient,
  name: WorkloadName,
  object: WorkloadObject,
  { request, isUndone, excluded = [] }: Restart,
): Promise<Rollout | undefined> {
  if (!isUndone && excluded.length === 0) return undefined;
  const since = request?.evictedAt ?? request?.at;
  const inProgress = (message: string): Rollout => ({ restart: { message, ...(since !== undefined && { since }) } });
  if ((object.metadata.generation ?? 0) < (request?.generation ?? 0))
    return inProgress('the API server has an old copy of it');
  const all = await listWorkloadPods(client, name, object);
  const stuck = all.filter(
    ({ node = '', isReady }) => excluded.includes(node) && (name.kind === 'DaemonSet' || !isReady),
  );
  const pods = all.filter((pod) => !stuck.includes(pod));
  const old = pods.find(({ uid }) => request?.pods.has(uid));
  const [first] = stuck;
  if (first === undefined) {
    if (!isUndone) return undefined;
    const rollout = rolloutState(name.kind, object);
    if (!rollout.done) return inProgress(rollout.message);
  } else if (name.kind === 'StatefulSet' && (old !== undefined || request === undefined)) {
    return { heldBy: `its pod ${first.name} is not ready on the excluded node ${first.node}` };
  }
  // The workload's status lags behind an eviction. Its pods don't.
  const ready = pods.filter(({ isReady }) => isReady).length;
  const wanted = Math.max(all.length, wantedPods(name.kind, object)) - stuck.length;
  if (ready < wanted) return inProgress(`${ready} of ${wanted} pods are ready`);
  if (old === undefined) return request === undefined ? {} : 'replaced';
  const isRolling = name.kind === 'Deployment' && !isUndone;
  return isRolling ? inProgress(`${old.name} is not replaced yet`) : { evict: { name: old.name, uid: old.uid } };
}

/** The first of these budgets that allows no disruption, in one clause. */
export function heldByBudget(budgets: readonly CoveringBudget[]): string | undefined {
  const budget = budgets.find(({ exhausted }) => exhausted !== undefined);
  return budget && `PodDisruptionBudget ${budget.name}: ${budget.exhausted}`;
}

/** A group of stale pods whose rollout has not been read. */
export function entryOf(group: StalePods): Entry {
  const { namespace, pods, restartable, system } = group;
  return {
    namespace,
    workload: { owner: ownerText(group), pods: pods.length, restartable, ...(system && { system }) },
  };
}
