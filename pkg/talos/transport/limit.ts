import { TransportFailure } from './failure.ts';

/** Aborts a call when its deadline passes, its caller's signal aborts or the client is closed. */
export interface Limit {
  readonly signal: AbortSignal;
  /** Time left, in ms. */
  remainingMs(): number;
  /** The failure for a missed deadline. */
  timeout(): TransportFailure;
  /** Must be called when the call is over: frees the timer and the listeners. */
  release(): void;
}

/**
 * Starts the deadline of one call. The resulting signal aborts with a {@link TransportFailure} of kind `timeout` or
 * `cancelled` and outcome `unknown`. The caller changes that to `not-done` if nothing was sent yet.
 */
export function startLimit(deadlineMs: number, signals: readonly (AbortSignal | undefined)[]): Limit {
  const controller = new AbortController();
  const started = performance.now();
  const timeout = () => new TransportFailure('timeout', 'unknown', `no answer within ${deadlineMs} ms`);
  const timer = setTimeout(() => controller.abort(timeout()), deadlineMs);
  const cancel = () => controller.abort(new TransportFailure('cancelled', 'unknown', 'cancelled by the caller'));
  for (const signal of signals) {
    if (signal?.aborted) cancel();
    else signal?.addEventListener('abort', cancel, { once: true });
  }
  return {
    signal: controller.signal,
    remainingMs: () => Math.max(1, deadlineMs - (performance.now() - started)),
    timeout,
    release() {
      clearTimeout(timer);
      for (const signal of signals) signal?.removeEventListener('abort', cancel);
    },
  };
}
