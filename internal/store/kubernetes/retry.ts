import type { Clock } from '../../../pkg/clock/index.ts';
import { isKubeError, type KubeClient, type KubeError, type KubeRequest } from '../../../pkg/kube/index.ts';
import { isTrustError } from './connection.ts';

export interface RetryPolicy {
  readonly clock: Clock;
  /** How long one call is repeated. */
  readonly windowMs: number;
  readonly signal?: AbortSignal | undefined;
  readonly onWaiting?: ((error: KubeError, hasFailedBefore: boolean) => void) | undefined;
}

const FIRST_PAUSE_MS = 250;
const LONGEST_PAUSE_MS = 15_000;

/**
 * Repeats calls that fail because an API server is restarting: no connection, a webhook that cannot be called, a
 * resource type that is not served yet. A refused credential gets one more attempt, for which the connection re-reads
 * its files. Use it only for writes that are idempotent or carry a resource version.
 */
export function withRetry(client: KubeClient, { clock, windowMs, signal, onWaiting }: RetryPolicy): KubeClient {
  return {
    ...client,
    async request<T>(request: KubeRequest): Promise<T> {
      const until = clock.monotonic() + windowMs;
      let refusals = 0;
      let waits = 0;
      for (let pauseMs = FIRST_PAUSE_MS; ; pauseMs = Math.min(pauseMs * 2, LONGEST_PAUSE_MS)) {
        try {
          return await client.request<T>(request);
        } catch (error) {
          if (isTrustError(error) && ++refusals === 1) continue;
          if (!isKubeError(error) || !error.transient) throw error;
          const waitMs = Math.max(pauseMs, error.retryAfterMs ?? 0);
          if (clock.monotonic() + waitMs > until) throw error;
          onWaiting?.(error, ++waits > 1);
          await clock.sleep(waitMs, signal);
        }
      }
    },
  };
}
