import type { CaRotationStatus } from '../../../api/v1alpha1/index.ts';
import type { Traits } from '../../../pkg/kube/products/product.ts';
import type { Reading } from '../observation.ts';

/** A CephCluster or a Longhorn installation; see `pkg/kube/nodes/storage-health.ts`. */
export interface StorageReading {
  readonly name: string;
  /** The product that writes its health. */
  readonly reporter: string;
  readonly checkedAt?: string | undefined;
  /** The workload that reports it, if that may have lost the API to a new Kubernetes CA. */
  readonly cutOff?: string | undefined;
  /** Since when all pods of a reporter that a rotation left to its owner are ready. Infinity while one is not. */
  readonly reportingSince?: number;
  readonly faults: readonly {
    readonly name: string;
    readonly count: number;
    readonly text: string;
    readonly isIdle?: boolean;
    readonly isMuted?: boolean;
  }[];
}

/** A pod that a drain concerns; see `pkg/kube/nodes/drain-workloads.ts`. */
export interface DrainedPod {
  readonly pod: string;
  readonly node: string;
  readonly owner: string;
  readonly state: 'ready' | 'starting' | 'down' | 'terminating';
  readonly isTied: boolean;
  readonly startMs: number;
  readonly cannotReturn?: { readonly kind: string; readonly text: string } | undefined;
  readonly servesVolumes: boolean;
  readonly budget?: 'operated' | 'impossible' | 'exhausted' | undefined;
  readonly budgets: readonly { readonly name: string; readonly rule: string }[];
  /** Why a dry run of its eviction was refused. */
  readonly refusal?: { readonly isByBudget: boolean; readonly text: string } | undefined;
  readonly lastCopies?: { readonly volumes: readonly string[] } | undefined;
  readonly holdsDaemon?: { readonly loss: string | undefined } | undefined;
  readonly replicas?: Replicas | undefined;
  readonly product: Traits;
  /** Known only during a drain: when it was created, and what refused its eviction in the last round. */
  readonly createdAt?: number;
  readonly heldBy?: string;
}

/** The pods of a workload, seen from one node; see `pkg/kube/nodes/replicas.ts`. */
export interface Replicas {
  readonly size: number;
  readonly ready: number;
  readonly isStateful: boolean;
  readonly unreadySince: number | undefined;
  readonly startingSince: number | undefined;
  readonly unreadyElsewhere: number;
  readonly here: readonly { readonly isReady: boolean; readonly isTied: boolean }[];
}

/** A workload that is less ready than before; see `pkg/kube/nodes/readiness.ts`. */
export interface Outage {
  readonly owner: string;
  readonly state: 'unplaced' | 'broken' | 'starting';
  readonly text: string;
  readonly missing: number;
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
  /** The storage faults from before the reboots of an operation that has only just ended. */
  readonly earlierFaults?: readonly { readonly name: string; readonly count: number }[] | undefined;
}
