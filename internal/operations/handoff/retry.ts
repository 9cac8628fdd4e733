import type { Clock } from '../../../pkg/clock/index.ts';
import { isKubeError, isTransientForHandoff } from '../../../pkg/kube/index.ts';
import { isTalosError } from '../../../pkg/talos/index.ts';

/** How long a hand-off call is retried. An API server restart takes far less time. */
const WINDOW_MS = 600_000;
const FIRST_PAUSE_MS = 1_000;
const LONGEST_PAUSE_MS = 15_000;

/** Options for retrying a hand-off call. */
export interface RetryOptions {
  readonly clock: Clock;
  readonly signal?: AbortSignal;
  /** Called before the first retry delay of this call, so that the caller can tell the user once. */
  readonly onWaiting: (error: Error, hasFailedBefore: boolean) => void;
}

/**
 * Retries a hand-off call on transient errors for up to ten minutes, then throws the last error. The delay grows from 1
 * s to 15 s, or follows the API server's Retry-After if that is longer. A permanent error (a rejected certificate,
 * Forbidden, NotFound or a webhook denial) is thrown immediately.
 */
export async function retryHandoff<T>(call: () => Promise<T>, options: RetryOptions): Promise<T> {
  const { clock, signal } = options;
  const until = clock.monotonic() + WINDOW_MS;
  for (let pause = FIRST_PAUSE_MS; ; pause = Math.min(pause * 2, LONGEST_PAUSE_MS)) {
    try {
      return await call();
    } catch (error) {
      const wait = Math.max(pause, isKubeError(error) ? (error.retryAfterMs ?? 0) : 0);
      if (!isTransient(error) || clock.monotonic() + wait > until) throw error;
      options.onWaiting(error as Error, pause > FIRST_PAUSE_MS);
      await clock.sleep(wait, signal);
    }
  }
}

/** The hand-off also calls the Talos API, so an error from a rebooting node counts as transient too. */
function isTransient(error: unknown): boolean {
  return isTransientForHandoff(error) || isTalosError(error, 'unreachable', 'timeout', 'interrupted');
}
