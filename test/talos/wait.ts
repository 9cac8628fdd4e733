import { setTimeout as sleep } from 'node:timers/promises';
import { duration } from '../support/clock-lines.ts';

/**
 * Polls `ask` until it returns something other than undefined or false. If it throws, polling continues, and the
 * timeout error includes the last error.
 */
export async function waitFor<T>(
  what: string,
  timeoutMs: number,
  ask: () => Promise<T | undefined | false> | T | undefined | false,
  everyMs = 250,
): Promise<T> {
  const deadline = Date.now() + timeoutMs;
  let last: unknown;
  for (;;) {
    try {
      const answer = await ask();
      if (answer !== undefined && answer !== false) return answer;
    } catch (error) {
      last = error;
    }
    if (Date.now() > deadline) {
      const why = last instanceof Error ? `; last: ${last.message}` : '';
      throw new Error(`gave up waiting for ${what} after ${duration(timeoutMs)}${why}`, { cause: last });
    }
    await sleep(everyMs);
  }
}
