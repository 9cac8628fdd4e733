import { hash } from 'node:crypto';
import { z } from 'zod';
import { backupKey, type SecretsBundle } from '../../pkg/bundle/index.ts';
import { Secret } from '../../pkg/pki/index.ts';
import type { DocumentStore } from './documents.ts';
import { readTyped, updateTyped } from './typed-document.ts';

/** The backup keys of the cluster's earlier identities. Backups and archives from that time are encrypted with them. */
export const BACKUP_KEYS_DOCUMENT = 'retired-backup-keys.yaml';

const Hex = z.string().regex(/^[0-9a-f]{64}$/);

/**
 * The retired backup keys, oldest first, each with a hash of its cluster ID. Neither value reveals `cluster.id` or
 * `cluster.secret`.
 */
const BackupKeys = z.object({ keys: z.array(z.object({ key: Hex, clusterIdSha256: Hex })) });

type Entry = z.infer<typeof BackupKeys>['keys'][number];
type Identity = Pick<SecretsBundle, 'clusterId' | 'clusterSecret'>;
type Reader = Pick<DocumentStore, 'readDocument'>;

/** Saves the backup key of a bundle. Call it before any join secret in that bundle is replaced. Idempotent. */
export function retireBackupKey(store: DocumentStore, oldBundle: Identity): Promise<void> {
  return addEntries(store, [entryOf(oldBundle)]);
}

/** Adds the backup keys of another store of the same cluster, and discards none. Idempotent. */
export async function copyBackupKeys(from: Reader, to: DocumentStore): Promise<void> {
  await addEntries(to, await readEntries(from));
}

/** Every key that a backup or an archive of this cluster may be encrypted with, the current one first. */
export async function readBackupKeys(store: Reader, current: Identity): Promise<Secret<'backup-key'>[]> {
  const keys = [...(await readEntries(store)), entryOf(current)].map(({ key }) => key).reverse();
  return [...new Set(keys)].map((key) => Secret.of('backup-key', key));
}

/** The {@link clusterIdDigest} of every identity that the cluster has had, oldest first. The first one never changes. */
export async function readClusterIdDigests(store: Reader, current: Identity): Promise<[string, ...string[]]> {
  const [first = entryOf(current), ...later] = [...(await readEntries(store)), entryOf(current)];
  return [first.clusterIdSha256, ...later.map(({ clusterIdSha256 }) => clusterIdSha256)];
}

/** SHA-256 of `cluster.id`, in hex. */
export function clusterIdDigest({ clusterId }: Pick<Identity, 'clusterId'>): string {
  return hash('sha256', clusterId);
}

function entryOf(identity: Identity): Entry {
  return { key: backupKey(identity).expose(), clusterIdSha256: clusterIdDigest(identity) };
}

async function readEntries(store: Reader): Promise<Entry[]> {
  return (await readTyped(store, BACKUP_KEYS_DOCUMENT, BackupKeys))?.keys ?? [];
}

function addEntries(store: DocumentStore, entries: readonly Entry[]): Promise<void> {
  return updateTyped(store, BACKUP_KEYS_DOCUMENT, BackupKeys, (document) => {
    const present = document?.keys ?? [];
    const added = entries.filter(({ key }) => !present.some((each) => each.key === key));
    return added.length === 0 ? undefined : { keys: [...present, ...added] };
  });
}
