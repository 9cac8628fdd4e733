import { z } from 'zod';
import type { DocumentStore } from './documents.ts';
import { readTyped, updateTyped } from './typed-document.ts';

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

/** The catalog entry of one etcd backup. It holds no secret key, and is also saved beside the snapshot. */
export const Backup = z.object({
  name: z.string(),
  /** Where the encrypted snapshot was written. */
  path: z.string(),
  takenAt: z.string(),
  node: z.string(),
  /** The node's Talos version. Absent in backups of earlier releases, or if it could not be read. */
  talosVersion: z.string().optional(),
  kubernetesVersion: z.string().optional(),
  /** The node's installer image, at `talosVersion`. */
  installImage: z.string().optional(),
  /** Size and SHA-256 of the snapshot before encryption. */
  bytes: z.int().nonnegative(),
  sha256: z.string(),
  /** The EncryptionConfiguration at the time, without the read keys that no object used. */
  rules: z.array(z.object({ resources: z.array(z.string()), keys: z.array(KeyReference) })),
  keys: z.array(NeededKey),
});

export type Backup = z.infer<typeof Backup>;

const Catalog = z.object({ backups: z.array(Backup) });

/** Reads the catalog of etcd backups, oldest first. */
export async function readBackups(store: Pick<DocumentStore, 'readDocument'>): Promise<Backup[]> {
  return (await readTyped(store, BACKUPS_DOCUMENT, Catalog))?.backups ?? [];
}

/** Adds backups to the catalog, except those whose name is already in it. */
export function addBackups(store: DocumentStore, backups: readonly Backup[]): Promise<void> {
  return updateTyped(store, BACKUPS_DOCUMENT, Catalog, (catalog) => {
    const listed = catalog?.backups ?? [];
    const added = backups.filter(({ name }) => !listed.some((each) => each.name === name));
    if (added.length === 0) return undefined;
    return { backups: [...listed, ...added].sort((a, b) => a.takenAt.localeCompare(b.takenAt)) };
  });
}

/** Removes a backup from the catalog. Idempotent. */
export function unlistBackup(store: DocumentStore, name: string): Promise<void> {
  return updateTyped(
    store,
    BACKUPS_DOCUMENT,
    Catalog,
    (catalog) => catalog && { backups: catalog.backups.filter((each) => each.name !== name) },
  );
}
