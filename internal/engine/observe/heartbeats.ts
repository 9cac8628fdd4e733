import type { Clock } from '../../../pkg/clock/index.ts';
import type { NodeView } from '../../../pkg/kube/index.ts';

/** Measures the age of each Node's last heartbeat, even if the node's clock is wrong. */
export interface Heartbeats {
  /**
   * The estimated current time on the node's clock, in milliseconds since the epoch, to compare with its Lease. `now`
   * is this host's time.
   */
  nodeTime(node: NodeView, now: number): number;
}

/**
 * A Lease carries the time of the node's clock, which may be minutes off this host's. A Lease that changes between two
 * observations was renewed between them, so from then on its age is measured with the monotonic clock. Until then, this
 * host's wall clock is used.
 */
export function createHeartbeats(clock: Pick<Clock, 'monotonic'>): Heartbeats {
  const seen = new Map<string, { readonly renewedAt: number; readonly changedAt: number | undefined }>();
  return {
    nodeTime(node, now) {
      const { leaseRenewedAt, uid } = node;
      if (leaseRenewedAt === undefined) return now;
      const before = seen.get(uid);
      const isNew = before === undefined || before.renewedAt !== leaseRenewedAt;
      const passed = clock.monotonic();
      const changedAt = before === undefined ? undefined : isNew ? passed : before.changedAt;
      seen.set(uid, { renewedAt: leaseRenewedAt, changedAt });
      return changedAt === undefined ? now : leaseRenewedAt + (passed - changedAt);
    },
  };
}

/**
 * How far the node's clock is ahead of this host's, in milliseconds. `nodeTime` is the estimate of {@link Heartbeats}
 * for the same node and `now`. It equals `now` until the Lease is seen to change, and until then only a Lease dated in
 * the future reveals an offset.
 */
export function clockAheadMs({ leaseRenewedAt }: NodeView, nodeTime: number, now: number): number {
  return Math.max(nodeTime, leaseRenewedAt ?? nodeTime) - now;
}
