import { z } from 'zod';
import { CLAUSES } from './clauses.ts';
import { Timestamp } from './fields.ts';

/** The reasons that concern etcd and its objects during a key rotation. */
export const STORAGE_REASONS = {
  StorageUnsupported:
    'Ichor cannot verify objects outside the etcd that Talos runs, or cannot find them in it. Correct the API server flag that the message names, or do not encrypt that resource.',
  AuditLogsSecrets:
    'Put the rule {level: Metadata, resources: [{group: "", resources: [secrets]}]} first in the audit policy of every control plane, in KubeAuditPolicyConfig or cluster.apiServer.auditPolicy, and then start again.',
  ObjectUnreadable:
    'The API servers cannot read the objects that the message names, and one that restarts may never become ready. If a retired key opens them, run ichor etcd reencrypt. Otherwise fix the cause that the message gives.',
  ObjectChanged:
    'An admission webhook changed an object although its dry run did not, so Ichor stopped rewriting. Check the object, exempt Ichor from the webhook, and resume. In the controller, pause and resume the operation.',
  EtcdSpaceLow:
    'Each rewritten object adds a copy to etcd until the next compaction, and etcd refuses all writes at its quota. Delete data that you no longer need, or raise quota-backend-bytes in extraArgs: under cluster.etcd if the config has that field, and otherwise in an EtcdMemberConfig document. Change one control plane at a time, and wait until etcd is healthy. From Talos 1.15, the apply restarts etcd. Before that, reboot the node.',
  CompactingEtcd:
    'Old revisions are being removed from etcd. Without a direct route to port 2379, Ichor waits for the API servers to do that, which takes up to 12 minutes by default. If it does not finish, open that port or compact etcd yourself.',
  DefragmentingEtcd: 'The etcd members are being defragmented, one at a time.',
  PurgeIncomplete: `A new etcd snapshot still holds values that are unencrypted or under an old key. Find what writes the objects that the message names, and resume. To finish without the purge, ${CLAUSES.withoutPurge.cli} or set spec.keyRotation.purgeHistory to false.`,
} as const satisfies Record<string, string>;

/** The fields of a key rotation's spec that concern etcd. */
export const StorageSpecFields = {
  /** After the last rewrite, compact and defragment etcd, and verify that no old key can decrypt anything in it. */
  purgeHistory: z.boolean().optional(),
};

/** The fields of a key rotation's status that concern etcd. */
export const StorageStatusFields = {
  /** The check of etcd and its objects before any node changes. */
  storageCheck: z
    .strictObject({
      time: Timestamp,
      /** The operation's generation when etcd and its objects were checked. */
      generation: z.int(),
      /** The KMS provider in use, the number of objects to rewrite, and how many of them each of its key IDs held. */
      kms: z
        .strictObject({
          name: z.string(),
          objects: z.int(),
          keys: z.array(z.strictObject({ id: z.string(), objects: z.int() })),
        })
        .optional(),
      problem: z
        .strictObject({
          reason: z.enum(['StorageUnsupported', 'ObjectUnreadable', 'EtcdSpaceLow']),
          message: z.string(),
        })
        .optional(),
    })
    .optional(),
  /** The last search for objects that keep an API server from becoming ready, and what it found. */
  unreadable: z.strictObject({ time: Timestamp, message: z.string().optional() }).optional(),
  /** A compaction and defragmentation in progress, to make room for the rewrite or to purge the history. */
  cleanup: z
    .strictObject({
      startedAt: Timestamp,
      /** The operation's generation at the time of this cleanup. */
      generation: z.int(),
      /** Counts the attempts, from 1. */
      attempt: z.int().positive(),
      /** When Ichor last tried to compact etcd, or checked whether the API servers had. */
      checkedAt: Timestamp.optional(),
      /** Why Ichor cannot compact etcd itself. */
      noRoute: z.string().optional(),
      compactedAt: Timestamp.optional(),
      /** The member that was last asked to defragment and has not confirmed it. */
      defragmenting: z.string().optional(),
      defragmented: z.array(z.string()),
      /** The old data that an etcd snapshot still contained after this cleanup. */
      remaining: z.string().optional(),
    })
    .optional(),
  /** When a snapshot of every etcd member held nothing that an old key can decrypt. */
  purgedAt: Timestamp.optional(),
};
