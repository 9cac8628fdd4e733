import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import type { KubeClient, Placement, WorkloadName, WorkloadObject } from '../../../pkg/kube/index.ts';
import type { StaleWorkload } from '../../rotation/workloads/model.ts';
import type { OwnPod } from './own-pod.ts';

/** What is known about a workload's restart. Empty if a rollout can start. */
export type EvictionProgress = Pick<
  StaleWorkload,
  | 'restart'
  | 'heldBy'
  | 'stalled'
  | 'shortage'
  | 'isQuotaFull'
  | 'budgets'
  | 'evict'
  | 'replacements'
  | 'refresh'
  | 'obstacle'
  | 'procedure'
  | 'isSkipped'
  | 'goesDown'
  | 'ready'
  | 'waitsFor'
>;

/** A workload to restart, and what is needed to read its progress. Times are in ms since the epoch. */
export interface Subject {
  readonly client: KubeClient;
  readonly placement: Placement;
  readonly name: WorkloadName;
  readonly object: WorkloadObject;
  /** By the wall clock, which dates pods. */
  readonly now: number;
  /** By the operation's clock, which dates `changedAt` and Ichor's requests. */
  readonly operationNow: number;
  /** The time from which new pods get the new CA, or a token of the new service-account key. */
  readonly changedAt: number;
  /** Whether a workload without a ready pod is left alone. Otherwise its pods are evicted, and not waited for. */
  readonly leavesUnready?: boolean | undefined;
  /** It says which faults of the storage are tolerated. Without it, the storage is not checked. */
  readonly operation?: TalosOperation | undefined;
  readonly ownPod?: OwnPod | undefined;
}
