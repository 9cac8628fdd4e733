import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '../../pkg/clock/index.ts';
import type { Operation } from '../../proto/generated/ichor/v1/operation_pb.ts';
import type { FleetCluster } from '../operations/fleet/fleet.ts';
import { operationMessage } from './messages.ts';

const POLL_MS = 200;
const HEARTBEAT_MS = 10_000;

/** The client reconnects and is authorized again, which bounds how long a revoked user keeps watching. */
const LIFETIME_MS = 60_000;

/** Yields an operation when it changes, and an empty heartbeat when it does not. A slow reader skips states. */
export async function* watchOperation(
  cluster: FleetCluster,
  name: string,
  { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
): AsyncIterable<{ operation?: Operation }> {
  const startedAt = clock.monotonic();
  let sentAt = startedAt;
  let sent: unknown;
  while (clock.monotonic() - startedAt < LIFETIME_MS) {
    const state = await Promise.all([cluster.peek(name), cluster.stop(), cluster.nodes()]);
    const hasChanged = !isDeepStrictEqual(state, sent);
    if (hasChanged || clock.monotonic() - sentAt >= HEARTBEAT_MS) {
      sent = state;
      sentAt = clock.monotonic();
      yield hasChanged ? { operation: operationMessage(cluster, ...state) } : {};
    }
    await clock.sleep(POLL_MS, signal);
  }
}
