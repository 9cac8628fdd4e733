import type { Clock } from '../../../pkg/clock/index.ts';
import { isKubeError, type KubeClient, type KubeError, type KubeRequest } from '../../../pkg/kube/index.ts';
import { isTrustError } from './connection.ts';

export interface RetryPolicy {
  readonly clock: Clock;
  /** How long one call is repeated. */
  readonly windowMs: number;
  /** How long at most, once the server has answered that it has no such resource type. */
  readonly unknownTypeMs?: number | undefined;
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
export function withRetry(client: KubeClient, policy: RetryPolicy): KubeClient {
  const { clock, windowMs, unknownTypeMs = windowMs, signal, onWaiting } = policy;
  const patienceFor = ({ status }: KubeError): number => (status === 404 ? unknownTypeMs : windowMs);
  return {
    ...client,
    async request<T>(request: KubeRequest): Promise<T> {
      let until = clock.monotonic() + windowMs;
      let refusals = 0;
      let waits = 0;
      for (let pauseMs = FIRST_PAUSE_MS; ; pauseMs = Math.min(pauseMs * 2, LONGEST_PAUSE_MS)) {
        try {
          return await client.request<T>(request);
        } catch (error) {
          if (isTrustError(error) && ++refusals === 1) continue;
          if (!isKubeError(error) || !error.transient) throw error;
          until = Math.min(until, clock.monotonic() + patienceFor(error));
          const waitMs = Math.max(pauseMs, error.retryAfterMs ?? 0);
          if (clock.monotonic() + waitMs > until) throw error;
          onWaiting?.(error, ++waits > 1);
          await clock.sleep(waitMs, signal);
        }
      }
    },
  };
}
