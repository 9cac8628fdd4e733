import { z } from 'zod';
import type { DocumentStore } from './documents.ts';
import { readTyped, writeTyped } from './typed-document.ts';

/** The list of a cluster's etcd backups. */
export const BACKUPS_DOCUMENT = 'backups.yaml';

const KeyReference = z.object({
  provider: z.string(),
  name: z.string(),
  /** SHA-256 of the key's bytes. Absent for KMS, and for a key that the control plane did not have. */
  fingerprint: z.string().optional(),
  /** The socket of a KMS plugin. */
  endpoint: z.string().optional(),
});

/** Identifies an encryption key without revealing it. */
export type KeyReference = z.infer<typeof KeyReference>;

const NeededKey = KeyReference.extend({ kmsKeyId: z.string().optional(), objects: z.int().nonnegative() });

/** An encryption key that objects in a backup are stored under. */
export type NeededKey = z.infer<typeof NeededKey>;

/** One etcd backup. It holds no key, and a copy lies beside the snapshot. */
export const Backup = z.object({
  name: z.string(),
  /** Where the encrypted snapshot was written. */
  path: z.string(),
  takenAt: z.string(),
  node: z.string(),
  /** Size and SHA-256 of the snapshot before encryption. */
  bytes: z.int().nonnegative(),
  sha256: z.string(),
  /** The EncryptionConfiguration at the time, without the read keys that no object used. */
  rules: z.array(z.object({ resources: z.array(z.string()), keys: z.array(KeyReference) })),
  keys: z.array(NeededKey),
});

export type Backup = z.infer<typeof Backup>;

/** Oldest first. */
export async function readBackups(store: Pick<DocumentStore, 'readDocument'>): Promise<Backup[]> {
  return (await readTyped(store, BACKUPS_DOCUMENT, z.object({ backups: z.array(Backup) })))?.backups ?? [];
}

/** Replaces the list. */
export function writeBackups(store: DocumentStore, backups: readonly Backup[]): Promise<void> {
  return writeTyped(store, BACKUPS_DOCUMENT, { backups });
}
