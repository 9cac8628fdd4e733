import type { Program, Watch } from '../workloads/program.ts';
import { type RequestLog, type Times, uptime } from './request-log.ts';

/** How long a client takes to replace a watch that has ended. It outlasts the backoff of client-go. */
export const REWATCH_MS = 120_000;

/** client-go replaces a healthy watch within ten minutes. */
export const WATCH_SECONDS = 660;

/** An API server ends a watch within this time, unless the client asks for longer. */
const TIMEOUT_MS = 3_600_000;

/** Watches are a habit once a program has replaced one that began this much earlier. */
const RENEWAL_MS = 45_000;

/** How far the end of a watch may be from the moment at which the log shows that its server stopped. */
const SHUTDOWN_MS = 15_000;

/**
 * What the switch did to the watches of a program.
 * - `interrupted`: it ended one, or came between two. The program must watch again.
 * - `unclear`: the client or an earlier restart probably ended the last one, but the log cannot prove that.
 * - `finished`: none was open or due.
 */
export type WatchState = 'interrupted' | 'unclear' | 'finished';

/** The watches of the running process, oldest first. */
function watchesOf({ watches }: Program, { startedAt }: Times): Watch[] {
  return [...watches.values()].filter(({ start }) => start >= startedAt).sort((a, b) => a.start - b.start);
}

export function watchStateOf(program: Program, times: Times, log: RequestLog): WatchState {
  const { from, operationAt } = times;
  const watches = watchesOf(program, times);
  const isRecent = (end: number): boolean => end >= from || uptime(log, end, from) < REWATCH_MS;
  const recent = watches.filter((watch) => isRecent(earliestEnd(watch, times, log)));
  const last = recent.at(-1);
  // It came back after the switch had restarted its server, and then stopped by itself.
  const hasReturned =
    last && log.stops?.get(last.node)?.some((stop) => stop >= from && stop + SHUTDOWN_MS < last.start);
  if (hasReturned && isClosedByClient(last, log)) return 'unclear';
  if (recent.some((watch) => !isClosedByClient(watch, log))) return 'interrupted';
  const pauses = last ? pausesBefore(last, watches, log) : [];
  if (last && pauses.length > 0) {
    const renewalMs = 2 * (pauses.reduce((a, b) => Math.max(a, b)) + SHUTDOWN_MS);
    return last.end < from && uptime(log, last.end, from) > renewalMs ? 'unclear' : 'interrupted';
  }
  const mayBeOpen = (watch: Watch): boolean =>
    watch.end === Infinity
      ? watch.start >= operationAt || isRecent(stopAfter(watch, log) ?? operationAt)
      : watch.start <= from && watch.end >= from;
  return watches.some(mayBeOpen) ? 'unclear' : 'finished';
}

/** Whether a program has started to watch again after a long pause, as one does that watches on demand. */
export function watchesOnDemand(program: Program, times: Times, log: RequestLog): boolean {
  let until = -Infinity;
  return watchesOf(program, times).some(({ start, end }, index) => {
    const isResumed = index > 0 && start > until && uptime(log, until, start) >= REWATCH_MS;
    until = Math.max(until, end);
    return isResumed;
  });
}

/** A server that is killed logs no end of its watches. Every operation restarts each server before its switch. */
function earliestEnd(watch: Watch, { operationAt }: Times, log: RequestLog): number {
  const { start, end } = watch;
  if (end < Infinity) return end;
  const assumed = start < operationAt ? Math.min(operationAt, start + WATCH_SECONDS * 1_000) : start + TIMEOUT_MS;
  return Math.min(stopAfter(watch, log) ?? Infinity, assumed);
}

/** The first stop of its server that the log shows. Stops are rounded down to seconds. */
function stopAfter({ start, node }: Watch, { stops }: RequestLog): number | undefined {
  return stops?.get(node)?.find((stop) => stop > start - 1_000);
}

/** Whether a watch ended while its server kept running. That includes the time-out which the client asked for. */
function isClosedByClient({ end, node }: Watch, log: RequestLog): boolean {
  const quickRestart = log.continuesAfter?.(node, end) ? undefined : log.startedAt.get(node);
  const stops = [...(log.stops?.get(node) ?? []), quickRestart ?? Infinity];
  return end < Infinity && !stops.some((stop) => Math.abs(stop - end) <= SHUTDOWN_MS);
}

/** The pauses between a watch and the earlier ones that it may have replaced. */
function pausesBefore(last: Watch, watches: readonly Watch[], log: RequestLog): number[] {
  return watches
    .filter(({ start }) => last.start - start >= RENEWAL_MS)
    .map(({ end }) => (end < last.start ? uptime(log, end, last.start) : 0))
    .filter((pause) => pause < REWATCH_MS);
}
