import type { OperationSpec, OperationStatus, TalosOperation } from '../../api/v1alpha1/index.ts';
import type { AdminExpiry } from '../../api/v1alpha1/resources/admin-credentials.ts';
import type { BundleDocument, BundleReplacements, RotationRecord, SecretsBundle } from '../../pkg/bundle/index.ts';
import type { GoverningPolicy } from '../rotation/keys/pair.ts';
import type { LockOwner } from './directory/lock.ts';
import type { DocumentStore } from './documents.ts';
import type { LostRotation } from './lost-rotation.ts';

/** Everything about one cluster that must outlive the process. */
export interface ClusterState {
  readonly bundle: SecretsBundle;
  /** The bundle that the record's rotation replaced; there from the replacement until it is settled. */
  readonly previous: SecretsBundle | undefined;
  readonly record: RotationRecord | undefined;
  /** Only a directory has one. */
  readonly lost?: LostRotation;
}

/** One line of the audit trail: before and after every change of the world. Never holds a secret. */
export interface AuditEntry {
  /** ISO 8601. */
  readonly time: string;
  readonly operation: string;
  readonly stage: string;
  readonly effect: string;
  readonly machine?: string;
  /** Where it is for several at once. */
  readonly machines?: readonly string[];
  readonly phase: 'before' | 'after';
  readonly outcome?: 'ok' | 'refused' | 'unknown';
  readonly message: string;
}

/** A new operation, as a person asks for it. */
export interface NewOperation {
  readonly name: string;
  readonly spec: OperationSpec;
  readonly finalizers?: readonly string[];
  readonly annotations?: Readonly<Record<string, string>>;
}

/** What may be changed of an operation in one write. */
export interface OperationChange {
  /** What may be changed of an operation that has begun; the rest was frozen with it. */
  readonly spec?: Partial<Omit<OperationSpec, 'type' | 'caRotation'>>;
  readonly status?: OperationStatus;
  readonly finalizers?: readonly string[];
  /** Added to what is there. */
  readonly annotations?: Readonly<Record<string, string>>;
  /** `true` removes the hand-off annotation. */
  readonly dropHandoff?: boolean;
}

/** What can be read of an operation that the controller has refused, however invalid its spec is. */
export interface RejectedOperation {
  readonly metadata: Pick<TalosOperation['metadata'], 'name' | 'creationTimestamp'>;
  readonly spec: Pick<OperationSpec, 'rotation'>;
  readonly status: Pick<OperationStatus, 'reason' | 'message' | 'remedies'>;
}

/** The credentials of people that a cluster folder holds; `.new` stands beside the old one during the hand-off. */
export type CredentialName = 'talosconfig' | 'talosconfig.new' | 'kubeconfig' | 'kubeconfig.new';

/**
 * What is kept of one cluster. Every write is durable when its promise resolves, and either done whole or not at all.
 * Errors: `StoreError`, which says whether the write is certainly not done; `StaleOperationError`; `BundleError` for
 * files that cannot be understood.
 */
export interface ClusterStore extends DocumentStore {
  /** The path of a cluster directory. */
  readonly directory?: string;
  /** The addresses in the current context of the talosconfig: where the machines were last known. */
  endpoints(): Promise<readonly string[]>;
  /** The RotationPolicies that select the cluster. A directory has none. */
  policies?(): Promise<readonly GoverningPolicy[]>;

  /** The bundle with its text. Never made anew: a missing or damaged one is an error. */
  readBundle(): Promise<BundleDocument>;
  /** Bundle, record and kept bundle, as they fit together. */
  readState(): Promise<ClusterState>;
  /** Read back and compared before it resolves. Refused (`exists`) where a record stands that is not this one. Needs the lock. */
  writeRecord(record: RotationRecord): Promise<void>;
  /** Idempotent. Needs the lock. */
  removeRecord(): Promise<void>;
  /**
   * Replaces the bundle in one step and keeps the old one beside it. `expected` is the `bundleFingerprint` of the bundle
   * that the caller saw; another one is refused (`conflict`). A bundle that holds the replacements already is left alone.
   * Needs the lock.
   */
  replaceBundle(expected: string, replacements: BundleReplacements): Promise<void>;
  /**
   * Archives the kept bundle, encrypted, or removes it. Removing a Talos CA also revokes the earlier archives, which may
   * hold it too. Idempotent. Needs the lock.
   */
  settlePrevious(choice: OperationSpec['previousBundle']): Promise<void>;
  /** The archived bundles that can be decrypted. */
  readArchive(): Promise<readonly SecretsBundle[]>;

  /** Sorted by name. */
  listOperations(): Promise<readonly TalosOperation[]>;
  readOperation(name: string): Promise<TalosOperation | undefined>;
  /** The operations that `listOperations` leaves out, because they are invalid or will never run. */
  listRejected?(): Promise<readonly RejectedOperation[]>;
  /** The process that a directory's lock names, alive or not. */
  lockOwner?(): Promise<LockOwner | undefined>;
  /** When the holder of a TalosCluster's Lease last renewed it. */
  leaseRenewedAt?(): Promise<number | undefined>;
  /** Errors: `exists`. */
  createOperation(operation: NewOperation): Promise<TalosOperation>;
  /**
   * Writes the change if the stored operation still has the resource version (and the uid) of `operation`, and returns
   * what is stored now. One that is being deleted is gone as soon as its last finalizer is. Errors: `StaleOperationError`.
   */
  updateOperation(operation: TalosOperation, change: OperationChange): Promise<TalosOperation>;
  /** Marks it for deletion; one without finalizers is gone at once. Idempotent; nothing for one that is not there. */
  deleteOperation(name: string): Promise<TalosOperation | undefined>;

  /** Rejects (`lock-lost`) if this store took the lock and no longer has it. */
  checkLock(): Promise<void>;

  appendAudit(entry: AuditEntry): Promise<void>;
  /** Oldest first. A line that a crash tore is left out and counted. */
  readAudit(): Promise<{ readonly entries: readonly AuditEntry[]; readonly torn: number }>;

  readCredential(name: CredentialName): Promise<string | undefined>;
  /** Errors: `missing`. */
  readTalosconfig(): Promise<string>;
  /** For a store whose users keep their credentials elsewhere: records when those expire. */
  noteAdminExpiry?(seen: readonly AdminExpiry[]): Promise<void>;
}
