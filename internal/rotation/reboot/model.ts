import type { CaRotationStatus } from '../../../api/v1alpha1/index.ts';
import type { StorageSystem } from '../../../pkg/kube/nodes/storage-health.ts';
import type { DrainedPod, Outage } from '../drain/model.ts';
import type { Observation, Reading } from '../observation.ts';
import type { Loss } from './losses.ts';

/** A CephCluster or a Longhorn installation, and whether its report can be trusted. */
export interface StorageReading extends StorageSystem {
  /** The workload that reports it, if that may have lost the API to a new Kubernetes CA. */
  readonly cutOff?: string | undefined;
  /** Since when all pods of a reporter that a rotation left to its owner are ready. Infinity while one is not. */
  readonly reportingSince?: number;
}

/** The workloads that a node's reboot concerns. */
export interface RebootWorkloads {
  readonly pods: readonly DrainedPod[];
  /** Read until the drain begins; see `pkg/kube/nodes/readiness.ts`. */
  readonly serving?: Readonly<CaRotationStatus['readyBefore']>;
  readonly lapses?: readonly { readonly pod: string; readonly since: number }[];
  /** Those that are less ready than before the latest drain or reboot. */
  readonly down: readonly Outage[];
}

/** What Ichor reads while it prepares a reboot. Empty at other times. */
export interface RebootObservation {
  /** Read until the node is cordoned or evacuated, which itself degrades the storage. */
  readonly storage?: Reading<readonly StorageReading[]> | undefined;
  readonly workloads?: Reading<RebootWorkloads> | undefined;
  /** What a reboot that the owner was not asked about would erase. Read until the cordon; see `unasked.ts`. */
  readonly losses?: Reading<readonly Loss[]> | undefined;
  /** Read until the cordon: the controllers that are not yet seen to lead, and for how long that has been so. */
  readonly leaderless?: { readonly names: readonly string[]; readonly forMs: number } | undefined;
  /** The storage faults that the previous operation recorded. Set only if it rebooted a node in the last hour. */
  readonly earlierFaults?: readonly { readonly name: string; readonly count: number }[] | undefined;
}

/** The workloads that the next reboot concerns. There are none if they were not read, or could not be. */
export function workloadsOf({ reboot }: Pick<Observation, 'reboot'>): RebootWorkloads {
  return reboot?.workloads?.known ? reboot.workloads.value : { pods: [], down: [] };
}
