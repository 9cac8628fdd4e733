import type { PodAtStake } from '../../../pkg/kube/nodes/drain-workloads.ts';

export type { Outage } from '../../../pkg/kube/nodes/readiness.ts';
export type { Replicas } from '../../../pkg/kube/nodes/replicas.ts';

/** A pod that a drain concerns. The added fields are known only during the drain. */
export interface DrainedPod extends PodAtStake {
  readonly createdAt?: number;
  /** What refused its eviction in the last round. */
  readonly heldBy?: string;
  /** Its workload has lost a replica, and would lose its majority with this one. */
  readonly holdsMajority?: boolean;
}
