import { describe, expect, it } from 'vitest';
import type { NodeView } from '../../../pkg/kube/index.ts';
import { clockAheadMs, createHeartbeats } from './heartbeats.ts';

/** A monotonic clock that returns the given values, one per call. */
function at(passed: number[]) {
  return { monotonic: () => passed.shift() ?? 0 };
}

function aNode(leaseRenewedAt: number | undefined): NodeView {
  return { uid: 'uid-1', leaseRenewedAt } as NodeView;
}

describe('the heartbeat tracker', () => {
  it("uses this host's clock while a Lease has been seen only once", () => {
    expect(createHeartbeats(at([5])).nodeTime(aNode(900_000), 1_000_000)).toBe(1_000_000);
  });

  it("measures the age of a Lease from its observed renewal, even if the node's clock is an hour behind", () => {
    const heartbeats = createHeartbeats(at([0, 10_000, 14_000]));
    heartbeats.nodeTime(aNode(400_000), 4_000_000);

    expect(heartbeats.nodeTime(aNode(410_000), 4_010_000)).toBe(410_000);
    expect(heartbeats.nodeTime(aNode(410_000), 4_014_000)).toBe(414_000);
  });

  it("ages a Lease that is no longer renewed, even if this host's clock is set back", () => {
    const heartbeats = createHeartbeats(at([0, 10_000, 40_000]));
    heartbeats.nodeTime(aNode(1_000), 10_000);
    heartbeats.nodeTime(aNode(2_000), 20_000);

    expect(heartbeats.nodeTime(aNode(2_000), 20_000 - 3_600_000) - 2_000).toBe(30_000);
  });

  it("uses this host's clock for a Node without a Lease", () => {
    expect(createHeartbeats(at([5])).nodeTime(aNode(undefined), 5)).toBe(5);
  });
});

describe('the clock offset of a Node', () => {
  it.each([
    ['is dated in the future and was seen once', 4_600_000, 1_000_000, 3_600_000],
    ['is old and was seen once, so its kubelet may be dead', 400_000, 1_000_000, 0],
    ['is missing', undefined, 1_000_000, 0],
  ])('is estimated when its Lease %s', (_what, renewedAt, now, expected) => {
    const node = aNode(renewedAt);

    expect(clockAheadMs(node, createHeartbeats(at([5])).nodeTime(node, now), now)).toBe(expected);
  });

  it('is measured from an observed Lease renewal, even if the Node is behind', () => {
    const heartbeats = createHeartbeats(at([0, 10_000, 14_000]));
    heartbeats.nodeTime(aNode(400_000), 4_000_000);
    const node = aNode(410_000);

    expect(clockAheadMs(node, heartbeats.nodeTime(node, 4_010_000), 4_010_000)).toBe(-3_600_000);
    expect(clockAheadMs(node, heartbeats.nodeTime(node, 4_014_000), 4_014_000)).toBe(-3_600_000);
  });
});
