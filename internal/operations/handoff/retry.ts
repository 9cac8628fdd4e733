import type { Clock } from '../../../pkg/clock/index.ts';
import { isTimeoutError, messageOf } from '../../../pkg/errors/index.ts';
import { isKubeError, isTransientForHandoff } from '../../../pkg/kube/index.ts';
import { isTalosError } from '../../../pkg/talos/index.ts';
import { OperationError } from '../error.ts';

/** How long a hand-off call is retried. An API server restart takes far less time. */
const WINDOW_MS = 600_000;
const FIRST_PAUSE_MS = 1_000;
const LONGEST_PAUSE_MS = 15_000;

/** Options for retrying a hand-off call. */
export interface RetryOptions {
  readonly clock: Clock;
  readonly signal?: AbortSignal;
  /** How long one call is retried. Default: ten minutes. */
  readonly patienceMs?: number | undefined;
  /** Called before the first retry delay of this call, so that the caller can tell the user once. */
  readonly onWaiting: (error: Error, hasFailedBefore: boolean, node?: string) => void;
}

/**
 * Retries a hand-off call on transient errors for up to ten minutes, then throws the last error. The delay grows from 1
 * s to 15 s, or follows the API server's Retry-After if that is longer. A permanent error (a rejected certificate,
 * Forbidden, NotFound or a webhook denial) is thrown immediately. If the call needs one `node`, the error names it.
 */
export async function retryHandoff<T>(call: () => Promise<T>, options: RetryOptions, node?: string): Promise<T> {
  const { clock, signal, patienceMs = WINDOW_MS } = options;
  const until = clock.monotonic() + patienceMs;
  for (let pause = FIRST_PAUSE_MS; ; pause = Math.min(pause * 2, LONGEST_PAUSE_MS)) {
    try {
      return await call();
    } catch (error) {
      const wait = Math.max(pause, isKubeError(error) ? (error.retryAfterMs ?? 0) : 0);
      if (!isTransient(error)) throw error;
      if (clock.monotonic() + wait > until) throw node === undefined ? error : downError(node, error);
      options.onWaiting(error as Error, pause > FIRST_PAUSE_MS, node);
      await clock.sleep(wait, signal);
    }
  }
}

/** The error for a node that the new credentials cannot be tested on. */
export function downError(node: string, cause: unknown): OperationError {
  const [what, advice] = isKubeError(cause)
    ? [`the API server on ${node}`, 'Try again when it answers. For the cause, run ichor cluster status.']
    : [node, `Power on ${node} or make it reachable, and try again.`];
  const isSlow = isTimeoutError(cause);
  const why = isSlow ? `the call to ${what} timed out` : `${what} is down`;
  const message = `cannot test the credentials, because ${why}: ${messageOf(cause)}`;
  return new OperationError('unreachable', message, isSlow ? TRY_AGAIN : advice, cause);
}

const TRY_AGAIN =
  'This host or the network may only be slow, so try again. If it still times out, run ichor cluster status.';

/** Whether a signal's own deadline ended the call. */
export function isDeadline(error: unknown): boolean {
  return error instanceof Error && error.name === 'TimeoutError';
}

/** The hand-off also calls the Talos API, so an error from a rebooting node counts as transient too. */
export function isTransient(error: unknown): boolean {
  return isTransientForHandoff(error) || isTalosError(error, 'unreachable', 'timeout', 'interrupted');
}
