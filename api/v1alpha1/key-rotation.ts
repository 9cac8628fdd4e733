import { z } from 'zod';
import { Applied, Fingerprint, InFlight, Timestamp } from './fields.ts';
import { StorageSpecFields, StorageStatusFields } from './key-storage.ts';

/** The keys that a key rotation can replace. */
export const KEY_TARGETS = ['etcd-encryption', 'service-account'] as const;

/** One key of a Talos cluster. */
export type KeyTarget = (typeof KEY_TARGETS)[number];

/** What a key rotation replaces when its spec names no target. */
export const DEFAULT_KEY_TARGETS: readonly KeyTarget[] = ['etcd-encryption'];

/** The encryption providers whose key is part of the machine config. */
export const LOCAL_PROVIDERS = ['secretbox', 'aescbc', 'aesgcm'] as const;

/** The name of an encryption key. It is part of every ciphertext's prefix, so it must not contain a colon. */
const KeyName = z
  .string()
  .max(63)
  .regex(/^[A-Za-z0-9][-A-Za-z0-9_.]*$/);

/** A resource as an EncryptionConfiguration names it: `secrets`, `widgets.example.com`, `*.apps`, `*.` or `*.*`. */
export const EncryptedResource = z
  .string()
  .max(317)
  .regex(/^(\*\.\*?|(\*\.)?[a-z0-9][-a-z0-9]*(\.[a-z0-9][-a-z0-9]*)*)$/);

/**
 * The key-specific part of an operation's spec. `targets` is immutable. Editing `provider`, `kms`, `keyName`,
 * `keyFrom`, `resources` or `retainKeys` replaces the new key during Accepting, and is ignored afterwards.
 */
export const KeyRotationSpec = z.strictObject({
  /** The keys to rotate. Absent or empty means etcd-encryption. */
  targets: z.array(z.enum(KEY_TARGETS)).max(KEY_TARGETS.length).optional(),
  /** The encryption provider for the new key. Defaults to the one that encrypts Secrets now. */
  provider: z.enum([...LOCAL_PROVIDERS, 'kms']).optional(),
  /** The KMS v2 plugin. Required with the provider `kms`. */
  kms: z
    .strictObject({
      name: KeyName,
      endpoint: z
        .string()
        .max(256)
        .regex(/^unix:\/\/\/[!-~]+$/),
      timeoutSeconds: z.int().min(1).max(300).optional(),
    })
    .optional(),
  /** Resources to encrypt in addition to those that are encrypted now. */
  resources: z.array(EncryptedResource).max(64).optional(),
  /** The final name of the new key. Defaults to the name of the key that it replaces. */
  keyName: KeyName.optional(),
  /** How many previous keys stay on the nodes as read keys. Defaults to 0. */
  retainKeys: z.int().min(0).max(32).optional(),
  /** How many retired keys the store keeps for older etcd snapshots. Older ones are pruned. Defaults to all. */
  keepRetiredKeys: z.int().min(1).max(32).optional(),
  /** The name of the file in the cluster's store that supplies the new key. By default the key is random. */
  keyFrom: z.strictObject({ document: z.string().max(128) }).optional(),
  /** While true, the rotation waits at the end of Accepting. */
  awaitApproval: z.boolean().optional(),
  rewrite: z
    .strictObject({
      backend: z.enum(['Direct', 'StorageVersionMigration']).optional(),
      /** The most objects to rewrite per second. */
      perSecond: z.int().positive().optional(),
    })
    .optional(),
  /**
   * The minimum overlap of the service-account keys: how long the new key is published before it signs tokens, and how
   * long the old key is accepted afterwards.
   */
  tokenOverlapSeconds: z.int().min(0).max(31_536_000).optional(),
  /** `Invalidate` drops the old service-account key even though tokens that it signed may be in use. Defaults to `Wait`. */
  oldTokens: z.enum(['Wait', 'Invalidate']).optional(),
  /** The names of the nodes in `spec.retiredNodes`. */
  retiredNodes: z.array(z.string().max(253)).max(16).optional(),
  ...StorageSpecFields,
});

/** See the schema of the same name. */
export type KeyRotationSpec = z.infer<typeof KeyRotationSpec>;

/** Identifies an encryption key without revealing it. */
const KeyIdentity = z.strictObject({
  provider: z.string(),
  name: z.string(),
  /** SHA-256 of the key's bytes, or of a KMS provider's settings. */
  fingerprint: Fingerprint,
});

/** See the schema of the same name. */
export type KeyIdentity = z.infer<typeof KeyIdentity>;

/**
 * The steps of a key rotation. Each is one config that every control plane receives. The last two steps move the new
 * key from its temporary name to its final one.
 */
export const KEY_STEPS = ['Add', 'Promote', 'Remove', 'PromoteFinalName', 'RemoveTemporaryName'] as const;

/** One step of a key rotation, which rolls out one config to the control planes. */
export type KeyStep = (typeof KEY_STEPS)[number];

const Migration = z.strictObject({
  operation: z.string(),
  from: KeyIdentity.optional(),
  to: KeyIdentity,
  state: z.enum(['ReadOnlyDeploy', 'WritePromote', 'Migrating', 'Completed', 'Interrupted']),
  startedAt: Timestamp,
  endedAt: Timestamp.optional(),
});

const Rewrite = z.strictObject({
  /** The rotation step that this rewrite belongs to. Objects are re-encrypted with that step's write key. */
  step: z.enum(KEY_STEPS),
  /** Counts the passes over all objects, from 1. */
  round: z.int().positive(),
  total: z.int().nonnegative(),
  done: z.int().nonnegative(),
  /** The position from which the rewrite resumes. */
  cursor: z.string().optional(),
  /** The first few objects that this pass could not re-encrypt. */
  failed: z.array(
    z.strictObject({ object: z.string(), message: z.string(), kind: z.enum(['Unreadable', 'Changed']).optional() }),
  ),
  finishedAt: Timestamp.optional(),
  /** The operation's generation when this re-encryption pass finished. */
  generation: z.int().optional(),
  /** What etcd still held under an old key after this re-encryption pass. */
  remaining: z.string().optional(),
});

/** The key-specific part of an operation's status. */
export const KeyRotationStatus = z.strictObject({
  targets: z.array(z.enum(KEY_TARGETS)),
  stageStartedAt: Timestamp.optional(),
  applied: z.array(Applied),
  inFlight: z.array(InFlight),
  /** The current step of the key rotation. Each step rolls out one config. */
  step: z.enum(KEY_STEPS).optional(),
  /** When every control plane was first verified at `step`. */
  convergedAt: Timestamp.optional(),
  /** The key that encrypted the data before this rotation; the new key once it is complete. */
  activeKey: KeyIdentity.optional(),
  /** The key that is being rolled out. */
  targetKey: KeyIdentity.optional(),
  /** Fingerprints of the service-account public keys. */
  serviceAccount: z.strictObject({ old: Fingerprint, new: Fingerprint }).optional(),
  /** Every resource that the new key encrypts. */
  resources: z.array(z.string()).optional(),
  /** Whether regenerated machine configs need the document `encryption-patch.yaml`. */
  needsPatch: z.boolean().optional(),
  /** The control planes and their versions when the rotation started. Upgrading only some of them blocks it. */
  members: z
    .array(z.strictObject({ name: z.string(), memberID: z.string(), talos: z.string(), kubernetes: z.string() }))
    .optional(),
  /** Each control plane's progress in the current `step`. */
  nodes: z
    .array(z.strictObject({ name: z.string(), state: z.enum(['Pending', 'Deploying', 'Success', 'Unknown']) }))
    .optional(),
  /** Ichor no longer writes this field. The `applied` field says which API server must restart. */
  restart: z
    .strictObject({ machine: z.string(), keys: Fingerprint, processStartedAt: z.int(), kubeletRestarted: z.boolean() })
    .optional(),
  rewrite: Rewrite.optional(),
  ...StorageStatusFields,
  /** When etcd showed every object under the write key of `step`. */
  storageVerifiedAt: Timestamp.optional(),
  /** When etcd last showed no object under the keys that `step` removes. */
  scannedAt: Timestamp.optional(),
  /** The ID of the KMS key that every object was verified under. */
  kmsKeyID: z.string().optional(),
  /** The API servers' count of requests with stale tokens, and when it was taken. */
  staleTokens: z.strictObject({ count: z.int(), since: Timestamp }).optional(),
  /** The kubelets that were restarted so that they renew the tokens of their pods. */
  kubeletRestarts: z.array(z.strictObject({ machine: z.string(), requestedAt: Timestamp })).optional(),
  /** When the final config passed its checks. */
  verifiedAt: Timestamp.optional(),
  /** Whether the bundle, the retired keys and the config patch are up to date. */
  saved: z.boolean().optional(),
  /** When Ichor wrote a test Secret under the old key. Cleared once the test Secrets are removed. */
  fixtureWrittenAt: Timestamp.optional(),
  /** When every API server was verified to sign with the new service-account key. */
  signingSince: Timestamp.optional(),
  /** The checks that passed, for the report. */
  evidence: z.array(z.strictObject({ check: z.string(), time: Timestamp, message: z.string() })).optional(),
  /** When the rotation last changed something. Polling does not advance it. */
  lastProgressAt: Timestamp.optional(),
  /** The number of API calls and re-encryption passes that have failed. */
  failures: z.int().nonnegative().optional(),
  /** The cluster's last five encryption key changes, newest first. */
  history: z.array(Migration).max(5),
});

/** See the schema of the same name. */
export type KeyRotationStatus = z.infer<typeof KeyRotationStatus>;

/** The keys that a spec asks for, each once, in the order of `KEY_TARGETS`. */
export function keyTargetsOf(spec: KeyRotationSpec | undefined): readonly KeyTarget[] {
  const targets = KEY_TARGETS.filter((target) => spec?.targets?.includes(target));
  return targets.length > 0 ? targets : DEFAULT_KEY_TARGETS;
}
