import type { PodObject } from '../objects.ts';
import { parseTime } from '../times.ts';
import { unreadySince } from './pods.ts';

/** Why a pod is not ready. */
export interface PodTrouble {
  /** `failing`: a container cannot start or keeps exiting. `unready`: no cause is reported, so it may only be slow. */
  readonly kind: 'terminating' | 'unschedulable' | 'failing' | 'unready';
  /** When the problem began, in ms since the epoch. For a terminating pod, the end of its grace period. */
  readonly since: number;
  /** A description, worded to follow "the pod". */
  readonly text: string;
}

const FAILURES = /BackOff$|Error$|^Err|^Invalid/;

/** Matches the note about preemption that the scheduler appends to its message. */
const PREEMPTION = /\.?\s*(no new claims to deallocate, )?preemption:.*/s;

/** Why a pod is not ready, or `undefined` if it is ready. */
export function troubleOf(pod: PodObject): PodTrouble | undefined {
  const { metadata, status: { conditions = [], initContainerStatuses = [], containerStatuses = [] } = {} } = pod;
  const deletedAt = parseTime(metadata.deletionTimestamp);
  if (deletedAt !== undefined) return { kind: 'terminating', since: deletedAt, text: 'is still terminating' };
  if (conditions.some(({ type, status }) => type === 'Ready' && status === 'True')) return undefined;
  const since = unreadySince(pod) ?? parseTime(metadata.creationTimestamp) ?? 0;
  const refusal = conditions.find(({ type, status }) => type === 'PodScheduled' && status === 'False');
  if (refusal !== undefined) {
    const why = refusal.message?.replace(PREEMPTION, '');
    return { kind: 'unschedulable', since, text: why ? `cannot be scheduled: ${why}` : 'cannot be scheduled' };
  }
  const reasons = [...initContainerStatuses, ...containerStatuses].flatMap(({ state }) => state?.waiting?.reason ?? []);
  const failure = reasons.find((reason) => FAILURES.test(reason));
  if (failure !== undefined) return { kind: 'failing', since, text: `is in ${failure}` };
  // A crash loop alternates between waiting and terminated. An init container that succeeded is not in one.
  const crashed = [
    ...initContainerStatuses.filter(({ state }) => state?.terminated?.exitCode !== 0),
    ...containerStatuses,
  ].find(({ state, restartCount = 0 }) => state?.terminated !== undefined && restartCount > 0);
  if (crashed !== undefined) return { kind: 'failing', since, text: 'is in CrashLoopBackOff' };
  return { kind: 'unready', since, text: reasons.length > 0 ? `is in ${reasons[0]}` : 'is not ready' };
}

/**
 * Whether the scheduler has tried a pod, and no node can take it. That is not yet known of a pod that has a scheduling
 * gate, is preempting others, or waits for its predecessor to give up a ReadWriteOncePod claim.
 */
export function findsNoNode({ status }: PodObject): boolean {
  const refusal = status?.conditions?.find((each) => each.type === 'PodScheduled' && each.status === 'False');
  if (refusal === undefined || status?.nominatedNodeName) return false;
  return (refusal.reason ?? 'Unschedulable') === 'Unschedulable' && !refusal.message?.includes('ReadWriteOncePod');
}

/** Whether Kubernetes counts a pod as ready, as its budgets do. For a workload's health, use `isReady`. */
export function isServing(pod: PodObject): boolean {
  return troubleOf(pod) === undefined;
}

/** The kubelet resets a container's back-off once it has run for this long. */
const BACKOFF_RESET_MS = 600_000;

/** How long a restarted container must run. After a back-off this long, it must outlast its last run by as much. */
const STABLE_MS = 60_000;

/** After this many restarts, it must also outlast its last back-off, which is at most this long. */
const LONG_LOOP = { restarts: 20, pauseMs: 300_000 };

/** Until when a pod may only be between two crashes. Without a readiness probe, Kubernetes calls it ready then. */
function unstableUntil({ status }: PodObject): number {
  const containers = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
  const ends = containers.flatMap(({ state, lastState, restartCount = 0 }) => {
    const startedAt = parseTime(state?.running?.startedAt);
    const last = lastState?.terminated;
    if (startedAt === undefined || restartCount < (last ? 1 : 5)) return [];
    const [from, to] = [parseTime(last?.startedAt ?? undefined), parseTime(last?.finishedAt ?? undefined)];
    const ranMs = from && to ? to - from : 0;
    if (ranMs >= healthyRunMs(status, to)) return [];
    const pausedMs = to ? Math.min(startedAt - to, LONG_LOOP.pauseMs) : 0;
    const neededMs = STABLE_MS + (pausedMs >= STABLE_MS ? ranMs : 0);
    return startedAt + Math.max(neededMs, restartCount >= LONG_LOOP.restarts ? pausedMs : 0);
  });
  return Math.max(...ends);
}

/** How long a run must have lasted to rule out a crash loop. A crash keeps the pod's sandbox, and a reboot replaces it. */
function healthyRunMs(status: PodObject['status'], endedAt: number = Infinity): number {
  const sandbox = status?.conditions?.find(({ type }) => type === 'PodReadyToStartContainers');
  return endedAt <= (parseTime(sandbox?.lastTransitionTime) ?? 0) ? STABLE_MS : BACKOFF_RESET_MS;
}

/** Like `troubleOf`, but a pod that may only be between two crashes at the time `now` is not ready either. */
export function troubleAt(pod: PodObject, now: number): PodTrouble | undefined {
  const restarted = { kind: 'failing', since: now, text: 'has only just restarted' } as const;
  return troubleOf(pod) ?? (now < unstableUntil(pod) ? restarted : undefined);
}

/** Whether Kubernetes calls a pod ready, although it may only be between two crashes. */
export function isUnstable(pod: PodObject, now: number): boolean {
  return isServing(pod) && now < unstableUntil(pod);
}

/** Whether a pod counts as ready, both before Ichor stops a workload and when it checks the recovery. */
export function isReady(pod: PodObject, now: number): boolean {
  return troubleAt(pod, now) === undefined;
}

/** Since when all containers of a pod have been running steadily, if it has not been ready in that time. */
export function idleSince(pod: PodObject): number | undefined {
  const trouble = troubleOf(pod);
  const starts = pod.status?.containerStatuses?.map(({ state }) => parseTime(state?.running?.startedAt) ?? Infinity);
  const last = Math.max(...(starts ?? []));
  const isIdle = trouble?.kind === 'unready' && Number.isFinite(last) && trouble.since <= last + STABLE_MS;
  return isIdle ? Math.max(last, unstableUntil(pod)) : undefined;
}

/** Since when Kubernetes has called a pod ready without a break. */
export function readySince({ status }: PodObject): number | undefined {
  return parseTime(
    status?.conditions?.find((each) => each.type === 'Ready' && each.status === 'True')?.lastTransitionTime,
  );
}

const START_FAILURES = /Image|^CreateContainer/;

/** Whether one of the pod's containers cannot be created. */
export function cannotStart({ status }: PodObject): boolean {
  const containers = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
  return containers.some(({ state }) => START_FAILURES.test(state?.waiting?.reason ?? ''));
}
