import type { Clock } from '../../../pkg/clock/index.ts';

/** How long a candidate runs alone before the next one starts. */
const HEAD_START_MS = 300;

/**
 * The first candidate for which `attempt` succeeds, or `undefined`. They start in order, each when the one before
 * has failed or used its head start, so an address that drops packets doesn't hold up the rest.
 */
export async function firstToAnswer<T>(
  candidates: readonly T[],
  clock: Pick<Clock, 'sleep'>,
  attempt: (candidate: T, signal: AbortSignal) => Promise<unknown>,
): Promise<T | undefined> {
  const over = new AbortController();
  const started: Promise<T>[] = [];
  for (const candidate of candidates) {
    if (over.signal.aborted) break;
    const running = attempt(candidate, over.signal).then(() => {
      over.abort();
      return candidate;
    });
    started.push(running);
    await Promise.race([running, clock.sleep(HEAD_START_MS, over.signal)]).catch(() => undefined);
  }
  const first = await Promise.any(started).catch(() => undefined);
  over.abort();
  return first;
}
