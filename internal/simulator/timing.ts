import type { Random } from './random.ts';

/** A span in milliseconds, both ends included. */
export type Span = readonly [low: number, high: number];

/** The durations in a simulation. The defaults were measured on real components. */
export interface Timing {
  /** From accepting a config until Talos's controllers have updated their resources. */
  readonly controllers: Span;
  /** From a worker needing a certificate until trustd responds. */
  readonly signing: Span;
  /** Until a kubelet sees that a static pod's file has changed. */
  readonly staticPodPoll: Span;
  readonly podStop: Span;
  /** From SIGTERM until kube-apiserver exits. With open watches it lasts until it is killed. */
  readonly apiServerExit: Span;
  readonly podStart: Span;
  readonly kubeletStart: Span;
  readonly kubeletHealthy: Span;
  /** From the request of a reboot until the machine's API stops answering. */
  readonly shutdown: Span;
  /** From the shutdown until the Talos API responds again. */
  readonly boot: Span;
  /** From the Talos API responding until etcd serves. */
  readonly etcdStart: Span;
  /** From etcd becoming a voter until the static pods start. */
  readonly podsAfterBoot: Span;
  readonly eviction: Span;
  /**
   * Scales the intervals of loops: Lease renewals, controller manager elections and authentication ConfigMap updates.
   */
  readonly pace: number;
}

/** The durations that were measured on real Talos. */
export const MEASURED: Timing = {
  controllers: [300, 1_500],
  signing: [200, 1_000],
  staticPodPoll: [500, 20_000],
  podStop: [500, 2_500],
  apiServerExit: [2_000, 10_000],
  podStart: [2_700, 6_000],
  kubeletStart: [500, 1_500],
  kubeletHealthy: [1_500, 3_000],
  shutdown: [1_500, 5_000],
  boot: [10_000, 16_000],
  etcdStart: [3_000, 6_000],
  podsAfterBoot: [12_000, 18_000],
  eviction: [1_000, 5_000],
  pace: 1,
};

/**
 * Shorter durations for exhaustive fault-injection runs. Their results depend only on the order of events, and shorter
 * waits mean that Ichor polls the cluster fewer times, so they finish sooner.
 */
export const BRISK: Partial<Timing> = {
  staticPodPoll: [500, 3_000],
  podStop: [500, 1_000],
  apiServerExit: [500, 2_500],
  podStart: [1_000, 2_000],
  shutdown: [500, 1_500],
  boot: [2_000, 4_000],
  etcdStart: [500, 1_500],
  podsAfterBoot: [1_000, 3_000],
  eviction: [300, 1_200],
};

/** Picks a random duration within a span. */
export function draw(random: Random, [low, high]: Span): number {
  return random.between(low, high);
}
