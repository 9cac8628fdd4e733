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

describe("measuring the age of a node's heartbeat Lease", () => {
  it("uses the clock of Ichor's host until a renewal of the Lease has been observed", () => {
    expect(createHeartbeats(at([5])).nodeTime(aNode(900_000), 1_000_000)).toBe(1_000_000);
  });

  it("counts from when Ichor observed the last renewal, even if the node's clock is an hour behind", () => {
    const heartbeats = createHeartbeats(at([0, 10_000, 14_000]));
    heartbeats.nodeTime(aNode(400_000), 4_000_000);

    expect(heartbeats.nodeTime(aNode(410_000), 4_010_000)).toBe(410_000);
    expect(heartbeats.nodeTime(aNode(410_000), 4_014_000)).toBe(414_000);
  });

  it("keeps counting after renewals stop, even if the clock of Ichor's host is set back", () => {
    const heartbeats = createHeartbeats(at([0, 10_000, 40_000]));
    heartbeats.nodeTime(aNode(1_000), 10_000);
    heartbeats.nodeTime(aNode(2_000), 20_000);

    expect(heartbeats.nodeTime(aNode(2_000), 20_000 - 3_600_000) - 2_000).toBe(30_000);
  });

  it("falls back to the clock of Ichor's host if the node has no Lease", () => {
    expect(createHeartbeats(at([5])).nodeTime(aNode(undefined), 5)).toBe(5);
  });
});

describe("the clock offset between a node and Ichor's host", () => {
  it.each([
    ['is dated in the future and was seen once', 4_600_000, 1_000_000, 3_600_000],
    ['is old and was seen once, so its kubelet may be dead', 400_000, 1_000_000, 0],
    ['is missing', undefined, 1_000_000, 0],
  ])('is zero at first unless the Lease is dated in the future (Lease %s)', (_what, renewedAt, now, expected) => {
    const node = aNode(renewedAt);

    expect(clockAheadMs(node, createHeartbeats(at([5])).nodeTime(node, now), now)).toBe(expected);
  });

  it("is measured from an observed Lease renewal, even if the node's clock is behind", () => {
    const heartbeats = createHeartbeats(at([0, 10_000, 14_000]));
    heartbeats.nodeTime(aNode(400_000), 4_000_000);
    const node = aNode(410_000);

    expect(clockAheadMs(node, heartbeats.nodeTime(node, 4_010_000), 4_010_000)).toBe(-3_600_000);
    expect(clockAheadMs(node, heartbeats.nodeTime(node, 4_014_000), 4_014_000)).toBe(-3_600_000);
  });
});
