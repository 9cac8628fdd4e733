import { type CallingPod, type Program, productOf } from '../workloads/program.ts';
import { type RequestLog, uptime } from './request-log.ts';

/** A resource that a program asks for at a fixed interval. All times in this file are in ms. */
export interface Timer {
  readonly resource: string;
  readonly interval: number;
}

/** A timer has kept its interval this often, for this long, and for half of the time since its first call. */
const MIN_TICKS = 4;
const MIN_MS = 45_000;

/** By how much of the interval a call may be early or late, besides the rounding to seconds. */
const JITTER = 0.25;
const ROUNDING_MS = 1_000;

/** A timer may have missed a call, or have met a server that was starting, and still be running. */
const LATE_TICKS = 2;
const LATE_MS = 30_000;

/**
 * The timers that a program ran until the end of a period, beside other calls. Several clients may share a user agent,
 * and only what they ask for tells them apart. A candidate for a Lease has none, because its polls move with the lead.
 */
export function timersOf(
  { agent, polls }: Program,
  { programs }: CallingPod,
  period: { readonly since: number; readonly until: number },
  log: RequestLog,
): Timer[] {
  const isCandidate = programs.some((each) => productOf(each.agent) === productOf(agent) && each.polls.has('leases'));
  if (isCandidate || polls.size < 2) return [];
  return [...polls].flatMap(([resource, { calls }]) => {
    const times = [...calls].filter((time) => time >= period.since).sort((a, b) => a - b);
    const interval = intervalOf(times.slice(1).map((time, index) => uptime(log, times[index] ?? time, time)));
    const silence = uptime(log, times.at(-1) ?? period.since, period.until);
    return interval !== undefined && silence <= LATE_TICKS * interval + LATE_MS ? { resource, interval } : [];
  });
}

/** The usual pause between calls, if they keep to it. Calls that follow events do not. */
function intervalOf(pauses: readonly number[]): number | undefined {
  const median = pauses.toSorted((a, b) => a - b)[Math.floor(pauses.length / 2)] ?? 0;
  const ticks = pauses.filter((pause) => Math.abs(pause - median) <= JITTER * median + ROUNDING_MS);
  return ticks.length >= MIN_TICKS && sum(ticks) >= Math.max(MIN_MS, sum(pauses) / 2) ? median : undefined;
}

function sum(values: readonly number[]): number {
  return values.reduce((a, b) => a + b, 0);
}
