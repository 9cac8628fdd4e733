import type { TalosOperation } from '../../api/v1alpha1/index.ts';
import type { LeakedSecret } from '../../api/v1alpha1/leaked-secrets.ts';
import type {
  PairKeys,
  PairReport,
  PairRole,
  PolicyClusterStatus,
  PolicyReason,
  PolicyRun,
  RotationPolicy,
  RotationPolicyStatus,
  SeedBundle,
  TalosClusterStatus,
} from '../../api/v1alpha1/resources/index.ts';

/** Everything that one decision about a policy is based on. */
export interface PolicyObservation {
  readonly now: number;
  readonly policy: RotationPolicy;
  /** A fault in something that the spec refers to, starting with the field's path. */
  readonly problem?: string | undefined;
  /** Why an action of the previous decision failed. */
  readonly failure?: string | undefined;
  /** Digest of the encryption settings, including referenced keys. */
  readonly settings?: string | undefined;
  /** Sorted by name. */
  readonly clusters: readonly ObservedCluster[];
  /** Sorted by revision. */
  readonly seeds: readonly ObservedSeed[];
  readonly reports: readonly PairReport[];
}

/** One cluster that the policy selects. */
export interface ObservedCluster {
  readonly name: string;
  /** Makes operation names unique to this policy and cluster. */
  readonly tag: string;
  readonly status: TalosClusterStatus | undefined;
  /** Why the cluster could not be read. */
  readonly unavailable?: string | undefined;
  /** An older policy that rotates the same secrets on this cluster. */
  readonly rival?: string | undefined;
  /** All its operations, whoever created them. */
  readonly operations: readonly TalosOperation[];
  /** The operation of the policy's current run is gone, and the store has no record that it completed. */
  readonly isRunUnverified?: boolean | undefined;
  /** Whether the cluster already encrypts as the policy declares. Read when the policy first selects the cluster. */
  readonly matchesSettings?: boolean | undefined;
  /** The KMS plugin reports another key than the one that the objects were verified under. */
  readonly kmsKeyChanged?: boolean | undefined;
  /** In a pair: its detected role, and its name in reports. */
  readonly side?: { readonly role: PairRole; readonly member: string } | undefined;
  /** In a pair: the keys on its nodes, if they could be read. */
  readonly keys?: PairKeys | undefined;
  /** In a pair: its list of leaked secrets. */
  readonly leaked?: readonly LeakedSecret[] | undefined;
}

/** A seed bundle, and the values that this side derives from it with its own root secret, group and dimension. */
export interface ObservedSeed {
  readonly bundle: SeedBundle;
  readonly checkValue: string;
  readonly keyFingerprint: string;
  /** The digest of the policy's encryption settings, with the provider and resources taken from the seed bundle. */
  readonly settings: string;
}

/** Why a cluster is in its state. */
export interface Verdict {
  readonly state: PolicyClusterStatus['state'];
  readonly reason: PolicyReason;
  readonly message: string;
}

/** A cluster, with its status brought up to date from its operations. */
export interface Tracked {
  readonly cluster: ObservedCluster;
  readonly status: PolicyClusterStatus;
  /** The operation of `status.current`, once it exists. */
  readonly operation: TalosOperation | undefined;
}

/** What an operation is to roll out. */
export interface RunTarget {
  readonly run: PolicyRun;
  readonly number: number;
  readonly settings: string | undefined;
  readonly seed: SeedBundle | undefined;
  /** The keys that the nodes hold may be known to others, so none is kept and the history of etcd is purged. */
  readonly dropsOldKeys?: boolean;
}

/** Why a side of a pair may write with its pending key. */
export interface Approval {
  /** A sentence for the Event and the report. */
  readonly text: string;
  /** The Standby may be unable to read what the Active will write. */
  readonly isUnconfirmed: boolean;
}

/** A write that follows the status update. Each is idempotent. */
export type PolicyAction = { readonly cluster: string } & (
  | { readonly kind: 'create-seed'; readonly revision: number; readonly follows: number }
  | { readonly kind: 'create'; readonly target: RunTarget }
  | { readonly kind: 'retarget'; readonly target: RunTarget; readonly operation: TalosOperation }
  | { readonly kind: 'approve'; readonly operation: TalosOperation; readonly approval: Approval }
  | { readonly kind: 'withdraw'; readonly operation: TalosOperation; readonly why: string }
  | { readonly kind: 'prune'; readonly operation: TalosOperation }
);

/**
 * The result of one decision. Store the status before running the actions, on the observed version of the policy,
 * because that write claims the runs.
 */
export interface PolicyDecision {
  readonly status: RotationPolicyStatus;
  readonly actions: readonly PolicyAction[];
}

export function waiting(reason: PolicyReason, message: string): Verdict {
  return { state: 'Waiting', reason, message };
}

export function blocked(reason: PolicyReason, message: string): Verdict {
  return { state: 'Blocked', reason, message };
}
