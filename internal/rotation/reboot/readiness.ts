import { type Context, elapsedSince } from '../context.ts';
import { type Decision, RECHECK_MS, type StatusPatch, updateStatus, waitFor } from '../decision.ts';
import type { Outage } from '../drain/model.ts';
import { oldPodsOf } from '../drain/old-pods.ts';
import { notBack } from '../drain/workloads.ts';
import { unreadable, waitAtMost } from '../hold.ts';
import { someNames } from '../names.ts';
import { wallTime } from '../wall-time.ts';
import { isSkippedBy } from '../workloads/names.ts';
import { withRecords } from '../workloads/records.ts';
import { isUrgent } from '../workloads/restart.ts';
import { type RebootWorkloads, workloadsOf } from './model.ts';

/** How long after a reboot a leak response waits for the workloads that it stopped. */
const URGENT_MS = 90_000;

/** How long after a reboot a single node waits for its workloads, if another reboot follows. */
const ONLY_NODE_MS = 300_000;

/** Before Kubernetes 1.35, a kubelet that a new config restarts reports its pods as unready until their next probe. */
const LAPSE_MS = 30_000;

/** Whether the workloads that the last reboot stopped have yet to be checked. */
export function awaitsWorkloads({ takenDown, readyBefore }: Context['status']): boolean {
  return (takenDown ?? readyBefore) !== undefined;
}

/** Waits until the workloads that the last reboot stopped are as ready as before. A single node has no quorum to keep. */
export function workloadsReturned(context: Context): Decision | undefined {
  const { observation, settings, status } = context;
  const { operation } = observation;
  const reading = observation.reboot?.workloads;
  if (reading === undefined || observation.machines.length === 1) return undefined;
  if (!reading.known)
    return isUrgent(operation) ? undefined : unreadable(context, 'the workloads that reboots stop', reading);
  const down = awaitedOf(context);
  if (down.length === 0) return undefined;
  const blocker = notBack(context, down);
  if (isUrgent(operation))
    return elapsedSince(context, status.etcdRebootEndedAt) < URGENT_MS ? waitFor(blocker) : undefined;
  // Pods may start one after another, as those of an ordered StatefulSet do, so each gets the whole deadline.
  const progress = [`with ${down.reduce((sum, { missing }) => sum + missing, 0)} pods missing`];
  return waitAtMost(context, blocker, { limitMs: settings.drainDeadlineMs, recheckAfterMs: RECHECK_MS, progress });
}

/** Lets the workloads of a single node start before its next reboot, so that two outages do not join. It never blocks. */
export function onlyNodeRecovered(context: Context): Decision | undefined {
  const { operation, machines } = context.observation;
  const isRecent = elapsedSince(context, context.status.etcdRebootEndedAt) < ONLY_NODE_MS;
  if (machines.length > 1 || !isRecent || isUrgent(operation)) return undefined;
  const down = awaitedOf(context);
  return down.length > 0 ? waitFor(notBack(context, down)) : undefined;
}

function awaitedOf(context: Context): Outage[] {
  const { pods, down } = workloadsOf(context.observation);
  const { skipWorkloads } = context.observation.operation.spec;
  return down.filter((each) => !isSkippedBy(skipWorkloads, each.owner) && !isLeftToDrain(context, pods, each));
}

/**
 * Whether a workload is only waiting for its terminating pods on the next node, which that node's drain or reboot ends.
 * If it has other pods to lose there, that counts only after a drain of the node has stopped.
 */
function isLeftToDrain({ status }: Context, pods: RebootWorkloads['pods'], outage: Outage): boolean {
  const others = pods.filter(({ owner, state }) => owner === outage.owner && state !== 'terminating');
  const isSafe = others.every(({ node }) => node === status.drainStall?.machine);
  const { areAll, areAwaited } = oldPodsOf(outage, pods);
  return areAll || (isSafe && areAwaited);
}

/** Gives pods that have only just become unready a moment, so that they are not taken for unhealthy ones. */
export function lapsesPassed(context: Context, checkedSince: string): Decision | undefined {
  const { machines } = context.observation;
  if (machines.length === 1 && context.status.etcdRebootEndedAt !== undefined) return undefined;
  if (elapsedSince(context, checkedSince) >= LAPSE_MS) return undefined;
  const { lapses = [] } = workloadsOf(context.observation);
  const pods = lapses.filter(({ since }) => wallTime(context.observation) - since < LAPSE_MS).map(({ pod }) => pod);
  const message = `waiting for pods that were ready a moment ago: ${someNames(pods)}`;
  return pods.length === 0 ? undefined : waitFor({ reason: 'DrainingControlPlane', message });
}

/** Ends the reboots of a stage. A leak response continues at once, and leaves its wait to the next reboot. */
export function lastRebootUndone(context: Context): Decision | undefined {
  if (!awaitsWorkloads(context.status)) return undefined;
  const { reboot, operation } = context.observation;
  const wait = workloadsReturned(context);
  if (wait !== undefined || !reboot?.workloads?.known) return isUrgent(operation) ? undefined : wait;
  const mark = recorded(context, { down: reboot.workloads.value.down, pods: [] });
  return updateStatus('RollingControlPlanes', 'checked the workloads after the last reboot', mark);
}

/** Records how ready a node's workloads are, with the step that begins to stop them. */
export function withReadiness(context: Context, step: Decision): Decision {
  const workloads = workloadsOf(context.observation);
  if (step.kind !== 'act' || workloads.serving === undefined) return step;
  const stopsPods = (step.mark?.etcdDraining ?? step.mark?.etcdRebooting) !== undefined;
  return stopsPods ? { ...step, mark: { ...step.mark, ...recorded(context, workloads) } } : step;
}

/** Replaces the record of the last reboot. Each workload keeps its first count until its outcome is judged. */
function recorded(context: Context, { down, pods, serving = [] }: RebootWorkloads): StatusPatch {
  const { status } = context;
  // What this node's evacuation hook or an earlier drain of it has stopped keeps its count from before that.
  const short = down.filter((each) => status.etcdDraining !== undefined || isLeftToDrain(context, pods, each));
  const kept = (status.readyBefore ?? []).filter(({ owner }) => short.some((each) => each.owner === owner));
  const next = new Map([...serving, ...kept].map((each) => [each.owner, each]));
  const stopped = serving.map(({ owner, ready, apiVersion }) => ({
    owner,
    action: 'Drained' as const,
    readyBefore: ready,
    ...(apiVersion && { apiVersion }),
  }));
  const workloads = withRecords(status, stopped);
  const readyBefore = next.size > 0 ? [...next.values()] : undefined;
  return { takenDown: undefined, readyBefore, ...(workloads.length > 0 && { workloads }) };
}
