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
  RunKind,
  SeedBundle,
  TalosClusterStatus,
} from '../../api/v1alpha1/resources/index.ts';
import type { Yielded } from './rivals.ts';

/** The observed state from which the controller decides what a RotationPolicy does next. */
export interface PolicyObservation {
  readonly now: number;
  readonly policy: RotationPolicy;
  /** A fault in something that the spec refers to, starting with the field's path. */
  readonly problem?: string | undefined;
  /** Why an action failed in the policy's previous reconcile. */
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
  /** The policy names it, but it does not exist or is being deleted. */
  readonly isMissing?: boolean | undefined;
  /** Why the cluster could not be read. */
  readonly unavailable?: string | undefined;
  readonly yielded?: Yielded | undefined;
  /** All its operations, whoever created them. */
  readonly operations: readonly TalosOperation[];
  /** The operation of the policy's current run is gone, and the store has no record that it completed. */
  readonly isRunUnverified?: boolean | undefined;
  /** Whether the cluster already encrypts as the policy declares. Read when the policy first selects the cluster. */
  readonly matchesSettings?: boolean | undefined;
  /** The operation that replaced the policy's supplied key, according to the history. Read at the same time. */
  readonly keyReplacedBy?: string | undefined;
  /** Whether the KMS plugin now reports a key other than the one that the objects in etcd were last verified with. */
  readonly kmsKeyChanged?: boolean | undefined;
  /** Why no export would open the cluster's snapshots after the policy has rotated its encryption key. */
  readonly exportProblem?: string | undefined;
  /** For each kind of rotation that is due, what its reboots would erase, and the ways out. */
  readonly erasures?: Readonly<Partial<Record<RunKind, string>>> | undefined;
  /** In a pair: whether the cluster is the Active or the Standby, and the name under which it reports to the other. */
  readonly side?: { readonly role: PairRole; readonly member: string } | undefined;
  /** In a pair: the encryption keys on the cluster's nodes, if they could be read. */
  readonly keys?: PairKeys | undefined;
  /** In a pair: the cluster's list of leaked secrets. */
  readonly leaked?: readonly LeakedSecret[] | undefined;
}

/** A seed bundle, and digests of the key that is derived from it with this policy's own root secret and settings. */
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
  readonly yielded?: Yielded | undefined;
  /** Whether to keep no old encryption key and to purge etcd's history, because others may know the old keys. */
  readonly dropsOldKeys?: boolean;
}

/** The permission for a cluster of a pair to start encrypting with its new key. */
export interface Approval {
  /** A sentence for the Event and the report. */
  readonly text: string;
  /** True if the Standby has not confirmed that it has the new key, and so may be unable to read the Active's data. */
  readonly isUnconfirmed: boolean;
}

/** A change that the controller makes for one cluster after it has updated the policy's status. Each is idempotent. */
export type PolicyAction = { readonly cluster: string } & (
  | { readonly kind: 'create-seed'; readonly revision: number; readonly follows: number }
  | { readonly kind: 'create'; readonly target: RunTarget }
  | { readonly kind: 'retarget'; readonly target: RunTarget; readonly operation: TalosOperation }
  | { readonly kind: 'approve'; readonly operation: TalosOperation; readonly approval: Approval }
  | { readonly kind: 'withdraw'; readonly operation: TalosOperation; readonly why: string }
  | { readonly kind: 'prune'; readonly operation: TalosOperation }
);

/**
 * A policy's next status and actions. Write the status first, with the observed resource version of the policy, so that
 * only one replica can start each rotation.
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
