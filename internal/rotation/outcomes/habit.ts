import type { SilentProgram } from '../../../api/v1alpha1/workload-outcomes.ts';
import {
  accountsForContainers,
  type CallingPod,
  callsOf,
  latest,
  type Program,
  productOf,
} from '../workloads/program.ts';
import { type RequestLog, type Times, uptime } from './request-log.ts';
import { timersOf } from './timers.ts';
import { WATCH_SECONDS, watchesOnDemand, watchStateOf } from './watches.ts';

/** How far before a switch the gaps between calls count. All times in this file are in ms. */
const HABIT_MS = 1_800_000;

/** Calls are steady if they continue for this long, and for this many times their longest gap. */
const STEADY_MS = 45_000;
const STEADY_GAPS = 4;

/** Calls are a burst if they last less than this, and less than the silence before them. */
const BURST_MS = 600_000;

/** How long a program may take to make its first calls, as when it waits for a leader's Lease to expire. */
const STARTUP_MS = 60_000;

/**
 * The default user agent of Go. Some programs send it with their first calls, and their own with all later ones. Under
 * any other name, a call at the start may be the first of a slow poll.
 */
const STARTUP_PRODUCT = 'Go-http-client';

/** Silence counts after this long, and after this many times the longest gap. */
const SILENCE_MS = 90_000;
const SILENT_GAPS = 5;

/**
 * What the programs of a pod did until a switch, and so must do again. One that had finished is not awaited, provided
 * that the others account for every container.
 */
export function habitsOf(pod: CallingPod, times: Times, log: RequestLog): SilentProgram[] {
  const all = pod.programs.map((program) => ({ program, habits: habitsOfProgram(program, pod, times, log) }));
  const active = all.filter(
    ({ program, habits }) =>
      habits.some(({ watches, limitSeconds }) => watches || limitSeconds) || !hadFinished(program, pod, times, log),
  );
  const isAccounted = accountsForContainers({ ...pod, programs: active.map(({ program }) => program) });
  return (isAccounted ? active : all).flatMap(({ habits }) => habits);
}

/** The watches and the polls of one program may have separate clients. */
function habitsOfProgram(program: Program, pod: CallingPod, times: Times, log: RequestLog): SilentProgram[] {
  const { agent, watches } = program;
  const calls = callsOf(program);
  const state = watchStateOf(program, times, log);
  const steady = steadyCalls([...calls, ...(state === 'finished' ? watches.keys() : [])], times, log);
  const isHabit = steady !== undefined && isOwnHabit(steady, agent, pod, times, log);
  const limit = isHabit && { limitSeconds: limitSecondsOf(steady.gap) };
  const timers = timersOf(program, pod, { since: habitStart(times, log), until: times.from }, log).map(
    ({ resource, interval }) => ({ agent, resource, limitSeconds: limitSecondsOf(interval) }),
  );
  if (state === 'finished') return [{ agent, ...limit }, ...timers];
  // A log that has just rolled over is too short to tell a poller from the lists that precede a watch.
  const isShort = log.completeSince > Math.max(times.startedAt, times.from - BURST_MS);
  const mayPoll = isHabit || (isShort && calls.some((time) => time >= times.startedAt));
  return [
    { agent, watches: true, ...(state === 'interrupted' && { limitSeconds: WATCH_SECONDS }) },
    ...(mayPoll ? [{ agent, watches: false, ...limit }] : []),
    ...timers,
  ];
}

function limitSecondsOf(gap: number): number {
  return Math.ceil(Math.max(SILENCE_MS, SILENT_GAPS * gap) / 1_000);
}

/** From when the calls of a pod show its habits. */
function habitStart({ startedAt, from }: Times, log: RequestLog): number {
  return Math.max(startedAt, log.completeSince, from - HABIT_MS);
}

/** Whether a program, apart from a watch that is over, made only the first calls of a Go process, well before the switch. */
function hadFinished(program: Program, pod: CallingPod, times: Times, log: RequestLog): boolean {
  const { startedAt, from } = times;
  const starts = productOf(program.agent) === STARTUP_PRODUCT ? [startedAt, pod.runningSince ?? startedAt] : [];
  const calls = [...callsOf(program), latest(program.polledAt)].filter((time) => time >= startedAt);
  return (
    log.completeSince <= Math.max(startedAt, from - HABIT_MS) &&
    from - latest(program.calledAt) >= SILENCE_MS &&
    calls.every((time) => starts.some((start) => time >= start && time - start <= STARTUP_MS)) &&
    !watchesOnDemand(program, times, log)
  );
}

interface SteadyCalls {
  readonly first: number;
  /** The longest pause between them, and the silence before the first. */
  readonly gap: number;
  readonly silence: number;
}

/** Calls that were steady until the switch. */
function steadyCalls(all: readonly number[], times: Times, log: RequestLog): SteadyCalls | undefined {
  const since = habitStart(times, log);
  const calls = all.filter((time) => time >= since).sort((a, b) => a - b);
  const [first = since, last = since] = [calls[0], calls.at(-1)];
  const gap = calls.reduce((most, time, index) => Math.max(most, uptime(log, calls[index - 1] ?? time, time)), 0);
  const silence = uptime(log, since, first);
  const isSteady = uptime(log, first, last) >= Math.max(STEADY_MS, STEADY_GAPS * gap, Math.min(silence, BURST_MS));
  return isSteady && uptime(log, last, times.from) <= 2 * gap ? { first, gap, silence } : undefined;
}

/**
 * Ichor's restarts cause calls, such as logins to Vault, so a habit must be older than the operation. A pod that started
 * later must have had it from its start, and so must an earlier pod, if the log reaches back that far.
 */
function isOwnHabit(steady: SteadyCalls, agent: string, pod: CallingPod, times: Times, log: RequestLog): boolean {
  const { first, gap, silence } = steady;
  const { operationAt, from } = times;
  if (first < operationAt) return true;
  if (habitStart(times, log) < operationAt) return silence <= 2 * gap;
  if (silence > Math.max(2 * gap, STARTUP_MS)) return false;
  const since = operationAt - Math.max(2 * gap, STARTUP_MS);
  const isUnseen = log.completeSince > since || from - first >= BURST_MS;
  return isUnseen || pod.accountCalled(agent, since, operationAt);
}
