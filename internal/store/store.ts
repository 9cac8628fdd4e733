import type { OperationSpec, OperationStatus, TalosOperation } from '../../api/v1alpha1/index.ts';
import type { AdminExpiry } from '../../api/v1alpha1/resources/admin-credentials.ts';
import type { BundleDocument, BundleReplacements, RotationRecord, SecretsBundle } from '../../pkg/bundle/index.ts';
import type { KeyExport } from '../rotation/keys/observation.ts';
import type { GoverningPolicy } from '../rotation/keys/pair.ts';
import type { LastExport } from './directory/last-export.ts';
import type { LockOwner } from './directory/lock.ts';
import type { DocumentStore } from './documents.ts';
import type { LostRotation } from './lost-rotation.ts';

/** Everything about one cluster that must outlive the process. */
export interface ClusterState {
  readonly bundle: SecretsBundle;
  /** The bundle that the current rotation replaced. Present from the replacement until it is archived or removed. */
  readonly previous: SecretsBundle | undefined;
  readonly record: RotationRecord | undefined;
  /** A rotation whose store was lost. Only a cluster directory can have one. */
  readonly lost?: LostRotation;
}

/** One line of the audit trail, written before and after every change. It never holds a secret. */
export interface AuditEntry {
  /** ISO 8601. */
  readonly time: string;
  readonly operation: string;
  readonly stage: string;
  readonly effect: string;
  readonly machine?: string;
  /** Set if the entry covers several nodes at once. */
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

/** The changes that one write may make to an operation. */
export interface OperationChange {
  /** The spec fields that may change after an operation has started. The others are immutable. */
  readonly spec?: Partial<Omit<OperationSpec, 'type' | 'caRotation'>>;
  readonly status?: OperationStatus;
  readonly finalizers?: readonly string[];
  /** Merged into the existing annotations. */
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

/** The users' credential files in a cluster directory. During the hand-off, a `.new` file exists beside the old one. */
export type CredentialName = 'talosconfig' | 'talosconfig.new' | 'kubeconfig' | 'kubeconfig.new';

/** A copy of the bundle that a directory keeps until its keys are exported. */
export interface UnexportedCopy {
  readonly path: string;
  readonly encrypted: boolean;
  /**
   * - `behind`: the bundle has newer secrets, or was encrypted again.
   * - `other-keys`: it may have a secret that the bundle lacks, and that no known rotation has replaced.
   */
  readonly state: 'current' | 'behind' | 'other-keys';
}

/** Where a directory has a rotation's keys besides the bundle, which its owner's tools may overwrite. */
export interface KeptKeys {
  readonly bundlePath: string;
  /** The home directory that gets a copy of a new talosconfig. Absent if no command may write one. */
  readonly home?: string | undefined;
  copies(): Promise<readonly UnexportedCopy[]>;
  /** `isCovered`: the bundle has each of its secrets that may be in use. */
  lastExport(): Promise<(LastExport & { readonly isCovered: boolean }) | undefined>;
  /** The directory with another file as its bundle. It is only for reading. */
  withBundle(path: string): ClusterStore;
  /** Replaces the copies that are behind, and says whether it wrote one. The bundle must not be outdated. */
  follow(): Promise<boolean>;
  /** Remembers an export of this bundle that was read back, and removes its copy. */
  recordExport(path: string, document: BundleDocument): Promise<void>;
  /** Replaces the bundle file. Errors: `conflict` if it no longer holds `seen`. */
  restoreBundle(seen: Uint8Array, bytes: Uint8Array): Promise<void>;
}

/** The exports that may hold an encryption key. */
export interface ExportsOfKey {
  /** Whether an owner's export holds it. */
  readonly isExported: boolean;
  /** A policy's encrypted exports that a snapshot would hold. */
  readonly inSnapshots: readonly Uint8Array[];
}

/**
 * The stored state of one cluster. Every write is atomic, and is durable when its promise resolves.
 * Errors: `StoreError`, which says whether the write certainly did not happen; `StaleOperationError`; `BundleError` for
 * invalid files.
 */
export interface ClusterStore extends DocumentStore {
  /** The path of a cluster directory. */
  readonly directory?: string;
  /** Absent for a TalosCluster, where a finalizer keeps the unexported keys. */
  readonly kept?: KeptKeys | undefined;
  /** The last known node addresses, from the current context of the talosconfig. */
  endpoints(): Promise<readonly string[]>;
  /** The RotationPolicies that select the cluster. A directory has none. */
  policies?(): Promise<readonly GoverningPolicy[]>;
  /** Whether the controller has the only copy of a running rotation's keys. Absent for a directory. */
  isExportDue?(): Promise<boolean>;
  /** Whether the store is in the cluster that it describes. Known after `readState`. Absent for a directory. */
  isInside?(): boolean;
  /** Whether an owner's export holds the new CAs of the running rotation. Absent for a directory. */
  isCaRecordExported?(): Promise<boolean>;
  /** The exports that may hold the encryption key with this fingerprint, which is in use. Absent for a directory. */
  readExportsOfKey?(fingerprint: string): Promise<ExportsOfKey>;
  /** The exports of the key rotation's record. Absent for a directory. */
  readKeyExport?(): Promise<KeyExport>;
  /** The exports that may hold the cluster identity, if the store is inside the cluster. */
  readIdentityExports?(): Promise<IdentityExports | undefined>;

  /** Reads the bundle with its text. A missing or damaged bundle is an error, and is never regenerated. */
  readBundle(): Promise<BundleDocument>;
  /** Reads a consistent set of the bundle, the rotation record and the previous bundle. */
  readState(): Promise<ClusterState>;
  /**
   * Writes the CA rotation record and reads it back to verify it. Fails with `exists` if a different record is stored.
   * Needs the lock.
   */
  writeRecord(record: RotationRecord): Promise<void>;
  /** Removes the CA rotation record. Idempotent. Needs the lock. */
  removeRecord(): Promise<void>;
  /**
   * Replaces the bundle in one step and keeps the old one beside it. `expected` is the `bundleFingerprint` of the bundle
   * that the caller saw; another one is refused (`conflict`). A bundle that holds the replacements already is left alone.
   * Needs the lock.
   */
  replaceBundle(expected: string, replacements: BundleReplacements): Promise<void>;
  /**
   * Archives the bundle that a rotation replaced, encrypted, or removes it. Removing an old Talos CA also marks the
   * earlier archives as untrusted, because they may hold that CA too. While the cluster identity could be guessed, a
   * plain bundle stays unarchived, until a later call archives or removes it. Idempotent. Needs the lock.
   */
  settlePrevious(choice: OperationSpec['previousBundle']): Promise<void>;
  /** The archived bundles that can be decrypted, and those that stay unarchived. */
  readArchive(): Promise<readonly SecretsBundle[]>;

  /** Lists the cluster's operations, sorted by name. */
  listOperations(): Promise<readonly TalosOperation[]>;
  readOperation(name: string): Promise<TalosOperation | undefined>;
  /** The operations that `listOperations` leaves out, because they are invalid or will never run. */
  listRejected?(): Promise<readonly RejectedOperation[]>;
  /** Renames the damaged and leftover files of a directory that no operation can use, and returns their new paths. */
  setAsideDamaged?(): Promise<readonly string[]>;
  /** The documents for an earlier key that this user lacks, if no node depends on them. `setAsideDamaged` moves them too. */
  lockedDocuments?(): Promise<readonly string[]>;
  /** Makes this store read the locked documents as missing, and returns their names. Only for a command that just reports. */
  overlookLocked?(): Promise<readonly string[]>;
  /** The process that a directory's lock names, alive or not. */
  lockOwner?(): Promise<LockOwner | undefined>;
  /** When the holder of a TalosCluster's Lease last renewed it. */
  leaseRenewedAt?(): Promise<number | undefined>;
  /** Stores a new operation. Errors: `exists` if the name is taken. */
  createOperation(operation: NewOperation): Promise<TalosOperation>;
  /**
   * Writes the change if the stored operation still has the resource version and UID of `operation`, and returns the
   * stored result. An operation that is being deleted disappears with its last finalizer.
   * Errors: `StaleOperationError`.
   */
  updateOperation(operation: TalosOperation, change: OperationChange): Promise<TalosOperation>;
  /**
   * Stores a completed operation's status, of which only the outcomes of workloads have changed. A directory has this
   * in place of `updateOperation`, so that a command which only reads changes no file that git tracks.
   */
  keepOutcomes?(operation: TalosOperation, status: OperationStatus): Promise<void>;
  /**
   * Marks an operation for deletion, or deletes it at once if it has no finalizers. Idempotent. Returns `undefined` if
   * it does not exist.
   */
  deleteOperation(name: string): Promise<TalosOperation | undefined>;

  /** Rejects (`lock-lost`) if this store took the lock and no longer has it. */
  checkLock(): Promise<void>;

  appendAudit(entry: AuditEntry): Promise<void>;
  /** Reads the audit trail, oldest first. A line that a crash truncated is skipped and counted. */
  readAudit(): Promise<{ readonly entries: readonly AuditEntry[]; readonly torn: number }>;

  readCredential(name: CredentialName): Promise<string | undefined>;
  /** Reads the text of the cluster's talosconfig. Errors: `missing`. */
  readTalosconfig(): Promise<string>;
  /** Records when the admin credentials expire. Only a store that does not hold the user's credentials has this. */
  noteAdminExpiry?(seen: readonly AdminExpiry[]): Promise<void>;
}

/** Where the cluster identity, which encrypts Ichor's backups, exists besides the cluster itself. */
export interface IdentityExports {
  /** The owner has registered or exported a bundle with it. */
  readonly isExported: boolean;
  /** The encrypted exports that a policy has made, newest first. */
  readonly ofPolicy: readonly Uint8Array[];
}
