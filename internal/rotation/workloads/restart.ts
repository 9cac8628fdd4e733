import type { Reason, TalosOperation } from '../../../api/v1alpha1/index.ts';
import { type Context, elapsedSince, timestamp } from '../context.ts';
import { type Decision, waitFor } from '../decision.ts';
import { someNames } from '../names.ts';
import { type Eviction, type StaleWorkload, sharesBudget } from './model.ts';
import { shownName } from './names.ts';
import { withRecords } from './records.ts';
import { verdictOf } from './verdict.ts';

/** A change that running pods don't pick up by themselves. */
export interface RestartRound {
  /** The workloads whose pods started before the change, in restart order. */
  readonly stale: readonly StaleWorkload[];
  /** Since when new pods get the change. */
  readonly changedAt: string | undefined;
  readonly reason: Reason;
  /** The end of a message that starts with a count, such as "3 pods". */
  readonly symptom: string;
}

/** The next step in restarting workloads or, once no step is left, the workloads that Ichor cannot restart. */
export interface RestartProgress {
  readonly decision?: Decision;
  readonly held: readonly StaleWorkload[];
}

/** Set, in memory only, on an operation that a leak response waits for. */
export const HURRIED_ANNOTATION = 'ichor.maesh.dev/hurried';

/** Whether leaked secrets stay valid until this operation ends, so that no application may hold it up. */
export function isUrgent({ metadata, spec }: TalosOperation): boolean {
  return spec.rotation?.compromised === true || metadata.annotations[HURRIED_ANNOTATION] !== undefined;
}

/** Restarts the stale workloads that the policy selects, a few at a time. */
export function restartStale(context: Context, round: RestartRound): RestartProgress {
  const { reason } = round;
  const left = round.stale
    .flatMap((each) => {
      const { verdict, reason: heldBy, isAwaited } = verdictOf(context.observation.operation.spec, each);
      if (verdict === 'restart') return each;
      return isAwaited ? { ...each, heldBy } : [];
    })
    .map((each) => heldWhenOverdue(context, round, each))
    .filter(
      ({ pods, restart, evict, stalled }) => pods > 0 || (restart ?? evict) !== undefined || stalled === 'by-restart',
    );
  const held = left.filter(({ heldBy }) => heldBy !== undefined);
  const rolling = left.filter(({ restart }) => restart !== undefined);
  const next =
    left.find(onlyAnnotates) ??
    left.find(
      (each) => !rolling.includes(each) && !held.includes(each) && !rolling.some((other) => sharesBudget(each, other)),
    );
  if (next?.waitsFor !== undefined)
    return {
      held,
      decision: waitFor({
        reason,
        message: `waiting for ${next.waitsFor} to come back; ${counted(left.length, 'workload')} left`,
      }),
    };
  if (next !== undefined && (onlyAnnotates(next) || (!waitsForSystem(left, next) && hasRoom(context, rolling))))
    return { held, decision: stepOf(context, round, next) };
  if (rolling.length === 0) return { held };
  const message = `restarting ${someNames(rolling.map(rollingText))}; ${counted(left.length, 'workload')} left`;
  return { held, decision: waitFor({ reason, message }) };
}

/** Such a step stops nothing, so it needs no turn. */
function onlyAnnotates({ replacements, refresh }: StaleWorkload): boolean {
  return (replacements ?? refresh) !== undefined;
}

function stepOf(context: Context, { reason, symptom }: RestartRound, workload: StaleWorkload): Decision {
  const { owner, pods, evict, replacements, refresh, goesDown, ready } = workload;
  const effect = {
    kind: 'restart-workload',
    owner,
    ...(evict && { evict }),
    ...(replacements && { replacements }),
    ...(refresh && { refresh }),
  } as const;
  if (refresh)
    return { kind: 'act', effect, reason, message: `${owner}: having the kubelet update ca.crt in ${refresh.name}` };
  if (replacements) return { kind: 'act', effect, reason, message: `${owner}: marking its new pods as restarted` };
  const action = evict ? stepText(evict) : 'restarting it';
  // Omit a count of zero stale pods, which occurs when Ichor continues a restart that another change began.
  const found = pods > 0 ? `${counted(pods, 'pod')} ${symptom}; ` : '';
  const record = { owner, action: 'Restarted', ...(ready && { readyBefore: ready }) } as const;
  const mark = {
    workloads: withRecords(context.observation.operation.status.caRotation, [record]),
    ...(goesDown && { stoppedWorkload: { owner, at: timestamp(context) } }),
  };
  return { kind: 'act', effect, reason, message: `${owner}: ${found}${action}`, mark };
}

function stepText({ name, inPlace, why = 'its rollout was undone or has stalled' }: Eviction): string {
  return inPlace
    ? `it holds data in an emptyDir, so Ichor restarts the containers of ${name}`
    : `${why}, so Ichor evicts ${name}`;
}

/**
 * Names a workload that is rolling out. If Ichor did not request the rollout, adds its state, because it may be stuck,
 * for example on a node that is off.
 */
function rollingText({ owner, restart }: StaleWorkload): string {
  if (restart?.isEarly) return `${owner} (${restart.message})`;
  return restart === undefined || restart.since !== undefined
    ? owner
    : `${owner} (once it is ready: ${restart.message})`;
}

/**
 * Whether `next` must wait for a system workload. System workloads restart one role at a time, because new pods need
 * the network and DNS. No restart starts while the network is broken.
 */
function waitsForSystem(inOrder: readonly StaleWorkload[], next: StaleWorkload): boolean {
  return inOrder
    .slice(0, inOrder.indexOf(next))
    .filter(({ system }) => system !== undefined && system !== next.system)
    .some(
      ({ restart, system, stalled }) => restart !== undefined || (system === 'network' && stalled === 'by-restart'),
    );
}

/**
 * After this time, a slow restart no longer counts towards the concurrency limit, so that it does not delay the others.
 */
export const TURN_MS = 120_000;

/** Whether the concurrency limit allows another restart. Only the restarts that Ichor requested count. */
function hasRoom({ settings, observation }: Context, rolling: readonly StaleWorkload[]): boolean {
  const recent = rolling.filter(
    ({ restart }) => restart?.since !== undefined && observation.now - restart.since < TURN_MS,
  );
  return recent.length < settings.restartsAtOnce;
}

/**
 * Marks an overdue rollout as stuck, so that the others can continue. Its time counts from the request or the change,
 * whichever is later.
 */
function heldWhenOverdue(context: Context, { changedAt }: RestartRound, workload: StaleWorkload): StaleWorkload {
  const { restart, ...rest } = workload;
  if (restart === undefined) return workload;
  const isBrief = workload.system === undefined && isUrgent(context.observation.operation);
  const rolloutDeadlineMs = isBrief ? TURN_MS : context.settings.rolloutDeadlineMs;
  const requestedMs = context.observation.now - (restart.since ?? Number.NEGATIVE_INFINITY);
  if (Math.min(requestedMs, elapsedSince(context, changedAt)) < rolloutDeadlineMs) return workload;
  return {
    ...rest,
    heldBy: `its rollout has not finished after ${rolloutDeadlineMs / 60_000} minutes: ${restart.message}`,
    ...(restart.since !== undefined && workload.system === undefined && { stalled: 'by-restart' }),
  };
}

/** Names workloads, each with what prevents its restart. */
export function heldText(workloads: readonly Pick<StaleWorkload, 'owner' | 'heldBy'>[], limit = 20): string {
  return someNames(
    workloads.map(({ owner, heldBy }) => (heldBy === undefined ? shownName(owner) : `${shownName(owner)} (${heldBy})`)),
    limit,
  );
}

function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}
