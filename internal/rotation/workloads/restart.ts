import type { Reason } from '../../../api/v1alpha1/index.ts';
import { type Context, elapsedSince } from '../context.ts';
import { type Decision, waitFor } from '../decision.ts';
import { someNames } from '../names.ts';
import { isRestartedBy, type StaleWorkload, sharesBudget } from './model.ts';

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

/** Restarts the stale workloads that the policy selects, a few at a time. */
export function restartStale(context: Context, round: RestartRound): RestartProgress {
  const { reason } = round;
  const left = round.stale
    .filter((each) => isRestartedBy(context.observation.operation.spec.restartWorkloads, each))
    .map((each) => heldWhenOverdue(context, round, each))
    .filter(
      ({ pods, restart, evict, stalled }) => pods > 0 || (restart ?? evict) !== undefined || stalled === 'by-restart',
    );
  const held = left.filter(({ heldBy }) => heldBy !== undefined);
  const rolling = left.filter(({ restart }) => restart !== undefined);
  const next =
    left.find(({ replacements }) => replacements !== undefined) ??
    left.find(
      (each) => !rolling.includes(each) && !held.includes(each) && !rolling.some((other) => sharesBudget(each, other)),
    );
  if (next?.replacements || (next !== undefined && !waitsForSystem(left, next) && hasRoom(context, rolling)))
    return { held, decision: stepOf(round, next) };
  if (rolling.length === 0) return { held };
  const message = `restarting ${someNames(rolling.map(rollingText))}; ${counted(left.length, 'workload')} left`;
  return { held, decision: waitFor({ reason, message }) };
}

function stepOf({ reason, symptom }: RestartRound, { owner, pods, evict, replacements }: StaleWorkload): Decision {
  const effect = {
    kind: 'restart-workload',
    owner,
    ...(evict && { evict }),
    ...(replacements && { replacements }),
  } as const;
  if (replacements) return { kind: 'act', effect, reason, message: `${owner}: marking its new pods as restarted` };
  const why = evict?.why ?? 'its rollout was undone or has stalled';
  const action = evict ? `${why}, so Ichor evicts ${evict.name}` : 'restarting it';
  // Omit a count of zero stale pods, which occurs when Ichor continues a restart that another change began.
  const found = pods > 0 ? `${counted(pods, 'pod')} ${symptom}; ` : '';
  return { kind: 'act', effect, reason, message: `${owner}: ${found}${action}` };
}

/**
 * Names a workload that is rolling out. If Ichor did not request the rollout, adds its state, because it may be stuck,
 * for example on a node that is off.
 */
function rollingText({ owner, restart }: StaleWorkload): string {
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
const TURN_MS = 120_000;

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
  const { rolloutDeadlineMs } = context.settings;
  const requestedMs = context.observation.now - (restart.since ?? Number.NEGATIVE_INFINITY);
  if (Math.min(requestedMs, elapsedSince(context, changedAt)) < rolloutDeadlineMs) return workload;
  return {
    ...rest,
    heldBy: `its rollout has not finished after ${rolloutDeadlineMs / 60_000} minutes: ${restart.message}`,
  };
}

/** Names workloads, each with what prevents its restart. */
export function heldText(workloads: readonly Pick<StaleWorkload, 'owner' | 'heldBy'>[], limit = 20): string {
  return someNames(
    workloads.map(({ owner, heldBy }) => (heldBy === undefined ? owner : `${owner} (${heldBy})`)),
    limit,
  );
}

function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}
