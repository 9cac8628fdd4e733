/**
 * The source of time. Code that waits or compares times takes a Clock as a parameter, so that tests and the simulator
 * control the time.
 */
export interface Clock {
  /** Wall-clock time in milliseconds since the Unix epoch. May jump, in both directions. */
  now(): number;
  /** Milliseconds since an arbitrary start. Never goes back: use it for durations and deadlines. */
  monotonic(): number;
  /**
   * Resolves after `ms` milliseconds of monotonic time. A delay of zero or less still resolves asynchronously. Rejects
   * with `signal.reason` as soon as the signal aborts, and clears its timer.
   */
  sleep(ms: number, signal?: AbortSignal): Promise<void>;
}

/** The longest delay that a Node.js timer accepts. A longer one would fire at once. */
const LONGEST_TIMER_MS = 2 ** 31 - 1;

/** The host's real clock. */
export function createSystemClock(): Clock {
  return {
    now: () => Date.now(),
    monotonic: () => performance.now(),
    async sleep(ms, signal) {
      let leftMs = ms;
      do {
        const partMs = Math.max(0, Math.min(leftMs, LONGEST_TIMER_MS));
        await pause(partMs, signal);
        leftMs -= partMs;
      } while (leftMs > 0);
    },
  };
}

function pause(ms: number, signal: AbortSignal | undefined): Promise<void> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted) {
      reject(signal.reason);
      return;
    }
    const onAbort = (): void => {
      clearTimeout(timer);
      reject(signal?.reason);
    };
    const timer = setTimeout(() => {
      signal?.removeEventListener('abort', onAbort);
      resolve();
    }, ms);
    signal?.addEventListener('abort', onAbort, { once: true });
  });
}
