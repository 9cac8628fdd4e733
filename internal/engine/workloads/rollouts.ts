import type { RestartPolicy } from '../../../api/v1alpha1/index.ts';
import {
  type CoveringBudget,
  coveringBudgets,
  createPlacement,
  isKubeError,
  isRestartAfter,
  type KubeClient,
  type Placement,
  type PodGroup,
  readWorkload,
  restartAskedAt,
  type StalePods,
  SYSTEM_ROLES,
} from '../../../pkg/kube/index.ts';
import { traitsOf } from '../../../pkg/kube/workloads/pod-traits.ts';
import { isUnstable } from '../../../pkg/kube/workloads/pod-trouble.ts';
import { isMarkFor, stopMarkOf } from '../../../pkg/kube/workloads/stopped-containers.ts';
import { podsOfWorkload } from '../../../pkg/kube/workloads/workloads.ts';
import { type OperationMoment, wallTime } from '../../rotation/wall-time.ts';
import { isRestartedBy, type StaleWorkload, sharesBudget } from '../../rotation/workloads/model.ts';
import { isSkippedBy } from '../../rotation/workloads/names.ts';
import { isSkippedIn } from '../../rotation/workloads/skip.ts';
import { keepsData, mayErase, restartsInPlace } from '../../rotation/workloads/verdict.ts';
import { declaredBy } from './declared.ts';
import { type InPlace, inPlaceStep } from './in-place.ts';
import { type Stopped, turnAfter } from './last-stopped.ts';
import { ownerText, parseOwner } from './owner.ts';
import { checkStep, heldByBudget } from './precautions.ts';
import { type ProgressQuery, progressOf, type Rollout } from './progress.ts';
import type { RestartRequest, RestartRequests } from './requests.ts';
import type { Subject } from './subject.ts';
import type { RestartFiles } from './survey.ts';

/** A workload that needs a restart, and what was last read about its rollout. */
export interface Entry {
  readonly namespace: string;
  workload: StaleWorkload;
  /** Its stale pods. */
  readonly group?: PodGroup;
  rollout?: Rollout | undefined;
  readAt?: number;
}

/** The input for reading workloads' rollouts. Times are on the operation's clock, in ms since the epoch. */
export interface RolloutQuery extends ProgressQuery, OperationMoment {
  readonly policy: RestartPolicy;
  /** What the pods lack. The default is the new Kubernetes CA. */
  readonly change?: InPlace['change'];
  readonly isRenewed?: InPlace['isRenewed'];
  readonly files?: RestartFiles | undefined;
  readonly ownPod?: Subject['ownPod'];
  /** The time from which new pods in a namespace get the new CA, or a token of the new service-account key. */
  readonly changedAt: (namespace: string) => number;
  readonly requests: RestartRequests;
  readonly leavesUnready?: Subject['leavesUnready'];
  readonly operation?: Subject['operation'];
  readonly stopped?: Stopped | undefined;
  readonly skipped?: readonly string[] | undefined;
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
  // A workload that was skipped in the middle of its restart is no longer followed.
  for (const each of all)
    if (each.rollout !== 'replaced' && !isRestartedBy(query.policy, each.workload)) each.rollout = undefined;
  const placement = createPlacement(client);
  const read = async (entry: Entry): Promise<void> => {
    const rollout = await readRollout(client, placement, query, entry);
    entry.rollout = await inTurn(client, query, selected, entry.workload, rollout);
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

/** Whether Ichor can restart a workload now without leaving it with no ready pod. */
export async function restartsWithoutOutage(client: KubeClient, query: RolloutQuery, entry: Entry): Promise<boolean> {
  if (!isRestartedBy(query.policy, entry.workload)) return false;
  const rollout = await readRollout(client, createPlacement(client), query, entry);
  if (rollout === 'replaced') return true;
  const { goesDown, heldBy, restart, evict, ready } = rollout;
  return !goesDown && heldBy === undefined && restart === undefined && !(evict && ready === 1);
}

/** Lets a workload go down only after the last one is back. A failed application does not hold a system workload. */
async function inTurn(
  client: KubeClient,
  { stopped, now, aheadMs, operation }: RolloutQuery,
  selected: readonly Entry[],
  { owner, system }: StaleWorkload,
  rollout: Rollout,
): Promise<Rollout> {
  if (rollout === 'replaced' || !rollout.goesDown || stopped === undefined || stopped.owner === owner) return rollout;
  const other = selected.find(({ workload }) => workload.owner === stopped.owner)?.rollout;
  const turn = await turnAfter(
    client,
    stopped,
    { now, aheadMs, operation },
    other !== 'replaced' && other?.restart !== undefined,
  );
  // Without `goesDown`, the failed workload stays on record.
  return { ...rollout, ...(system !== undefined && turn.heldBy !== undefined ? { goesDown: false } : turn) };
}

function partition<T>(items: readonly T[], test: (item: T) => boolean): [T[], T[]] {
  return [items.filter(test), items.filter((item) => !test(item))];
}

/**
 * The workloads whose restart is unfinished although they have no stale pod left, as when the last one is terminating.
 * Of those that an earlier process restarted, only the one that it took down is known.
 */
function awaitingNewPods(query: RolloutQuery, entries: readonly Entry[]): Entry[] {
  const listed = new Set(entries.map(({ workload }) => workload.owner));
  const { stopped } = query;
  const restarts = new Map<string, Partial<RestartRequest>>([
    ...(stopped ? [[stopped.owner, stopped] as const] : []),
    ...query.requests,
  ]);
  return [...restarts]
    .filter(([owner, { at }]) => isRestartAfter(at, query.changedAt(parseOwner(owner).namespace)))
    .filter(([owner, { isFinished }]) => !isFinished && !listed.has(owner))
    .filter(([owner]) => !isSkippedBy(query.skipped, owner))
    .map(([owner, { system }]) => ({
      namespace: parseOwner(owner).namespace,
      workload: { owner, pods: 0, restartable: true, ...(system && { system }) },
    }))
    .filter((each) => isRestartedBy(query.policy, each.workload));
}

function requestOf(query: RolloutQuery, { namespace, workload }: Entry): RestartRequest | undefined {
  const { requests, changedAt, change = 'ca' } = query;
  const request = requests.get(workload.owner);
  const { at, inPlaceFor = change } = request ?? {};
  return isRestartAfter(at, changedAt(namespace)) && inPlaceFor === change ? request : undefined;
}

function inPlaceOf({ change = 'ca', isRenewed, excluded, files }: RolloutQuery, { group }: Entry): InPlace {
  const stale = new Set(group?.traits.map(({ uid }) => uid));
  return { change, isRenewed, excluded, files, isStale: (uid) => stale.has(uid) };
}

function inRestartOrder(entries: Entry[]): Entry[] {
  const order = [...SYSTEM_ROLES, 'storage', undefined];
  const rank = ({ workload }: Entry): number => order.indexOf(workload.system);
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
  const isRestarting = request !== undefined || isRestartAfter(restartAskedAt(object), query.changedAt(name.namespace));
  if (entry.workload.pods === 0 && !isRestarting) return 'replaced';
  const { obstacle, flags, isGivenUp } = declaredBy(object);
  if (isSkippedIn(query.operation, flags)) return { isSkipped: true, heldBy: 'it is skipped' };
  if (obstacle !== undefined) return { obstacle, heldBy: obstacle };
  const { now, leavesUnready, operation, ownPod } = query;
  const subject = {
    client,
    placement,
    name,
    object,
    now: wallTime(query),
    operationNow: now,
    leavesUnready,
    operation,
    ownPod,
    changedAt: query.changedAt(name.namespace),
  };
  const checked = async (progress: Rollout, asked?: RestartRequest): Promise<Rollout> =>
    progress === 'replaced' && asked === undefined
      ? progress
      : withChecks(progress, await coveringBudgets(client, name.namespace, object), subject, asked);
  // A restart that has begun ends in the same way, even if the policy has changed.
  const isInPlace = isRestarting ? request?.inPlaceFor : await keepsPods(subject, query, entry);
  if (!isInPlace) return checked(await progressOf(subject, query, request), request);
  const inPlace = await checked(await inPlaceStep(subject, inPlaceOf(query, entry), request), request);
  if (inPlace === 'replaced' || !mayErase(inPlace, entry.workload, isGivenUp)) return inPlace;
  return checked(await progressOf(subject, query, undefined));
}

/**
 * Whether a workload's restart must keep its pods. A rollout replaces every pod, so this goes by all of them and not
 * only the stale ones. Their volumes are listed again, because one that was empty may hold data by now.
 */
async function keepsPods(subject: Subject, { files, change = 'ca' }: RolloutQuery, entry: Entry): Promise<boolean> {
  const { client, name, object, operation, changedAt } = subject;
  if (operation === undefined || !keepsData(operation.spec)) return false;
  const { group } = entry;
  const mayHoldData =
    object.spec.template.spec?.volumes?.some(({ emptyDir }) => emptyDir) ||
    group?.traits.some(({ emptyDirs }) => emptyDirs);
  if (files && group && mayHoldData) {
    const pods = await podsOfWorkload(client, name, object, (pod) => ({
      traits: pod.metadata.deletionTimestamp === undefined ? [traitsOf(pod)] : [],
      isMarked: isMarkFor(stopMarkOf(pod), change, changedAt),
    }));
    const all = { ...group, traits: pods.flatMap(({ traits }) => traits) };
    entry.workload = { ...entry.workload, ...(await files.listAgain(all)) };
    // An earlier process has begun to restart it in place.
    if (pods.some(({ isMarked }) => isMarked)) return true;
  }
  return restartsInPlace(operation.spec, entry.workload);
}

/** Checks the next step, if one is due. First waits for a budget whose status may be lagging behind the new pods. */
async function withChecks(
  progress: Rollout,
  covering: readonly CoveringBudget[],
  subject: Subject,
  request: RestartRequest | undefined,
): Promise<Rollout> {
  const { name, operationNow: now } = subject;
  const budgets = covering.length === 0 ? {} : { budgets: covering.map((each) => `${name.namespace}/${each.name}`) };
  const heldBy = heldByBudget(covering.filter(({ strict }) => strict === undefined));
  if (progress !== 'replaced' && (progress.restart || progress.heldBy)) return { ...progress, ...budgets };
  if (request !== undefined && heldBy !== undefined && (progress === 'replaced' || request.evictedAt !== undefined)) {
    request.replacedAt ??= now;
    if (now - request.replacedAt < BUDGET_LAG_MS)
      return { ...budgets, restart: { message: heldBy, since: request.replacedAt } };
  }
  if (progress !== 'replaced') {
    const ready = await readyPods(subject);
    return {
      ...progress,
      ...budgets,
      ...(ready && { ready }),
      ...(await checkStep(subject, progress.evict, covering)),
    };
  }
  if (request !== undefined) request.isFinished = true;
  return progress;
}

/** How many of a workload's available pods are ready, and not only between two crashes. */
async function readyPods({ client, name, object, now }: Subject): Promise<number> {
  const available = object.status?.availableReplicas ?? object.status?.numberAvailable ?? 0;
  const unstable = await podsOfWorkload(client, name, object, (pod) => isUnstable(pod, now));
  return Math.max(0, available - unstable.filter(Boolean).length);
}

/** A group of stale pods whose rollout has not been read. */
export function entryOf(group: StalePods): Entry {
  const { namespace, pods, restartable, system } = group;
  return {
    namespace,
    workload: { owner: ownerText(group), pods: pods.length, restartable, ...(system && { system }) },
  };
}
