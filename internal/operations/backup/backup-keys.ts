import { backupKey } from '../../../pkg/bundle/index.ts';
import { openSnapshot } from '../../../pkg/bundle/sealed-snapshot.ts';
import {
  type Cipher,
  cipherFingerprint,
  cipherLabel,
  type EncryptionLayout,
  IDENTITY,
  isLocalKey,
} from '../../../pkg/machineconfig/index.ts';
import { type EncryptionKey, type EncryptionProvider, shortFingerprint } from '../../../pkg/pki/index.ts';
import type { Backup, KeyReference, NeededKey } from '../../store/backup-catalog.ts';
import { readBackupKeys } from '../../store/backup-keys.ts';
import type { ClusterStore, DocumentStore } from '../../store/index.ts';
import { readJoinRecord } from '../../store/join-record.ts';
import { readKeyRecord } from '../../store/key-record.ts';
import { readCurrentKeys, readRetiredKeys } from '../../store/retired-keys.ts';

/** The part of a store that backups use. None of it needs the cluster or its lock. */
export type BackupStore = DocumentStore & Pick<ClusterStore, 'readBundle'>;

/** Encryption keys by fingerprint. Names are not unique: by default every rotation names its new key `key2`. */
export type Keyring = ReadonlyMap<string | undefined, EncryptionKey['secret']>;

/** The keys in the bundle, in the encryption patch and among the retired keys, newest first. */
export async function readKnownKeys(store: BackupStore): Promise<EncryptionKey[]> {
  const { bundle } = await store.readBundle();
  return [...(await readCurrentKeys(store, bundle)), ...(await readRetiredKeys(store))];
}

export async function readKeyring(store: BackupStore, others: readonly EncryptionKey[] = []): Promise<Keyring> {
  return new Map([...(await readKnownKeys(store)), ...others].map((key) => [cipherFingerprint(key), key.secret]));
}

/** The keys that only the record of an unfinished rotation has. A snapshot from its middle, or later, needs them. */
export async function readPendingKeys(store: BackupStore): Promise<EncryptionKey[]> {
  const { bundle } = await store.readBundle();
  return (await readKeyRecord(store, bundle))?.encryption?.route.flatMap(localKeys) ?? [];
}

/** Decrypts a backup file under any identity that the cluster had, or is rotating to. Errors: `wrong-key`. */
export async function* openBackup(store: BackupStore, path: string): AsyncGenerator<Uint8Array> {
  const { bundle } = await store.readBundle();
  // A damaged record must not stop the backups that the other keys open.
  const pending = (await readJoinRecord(store, bundle).catch(() => undefined))?.new.clusterIdentity;
  const keys = await readBackupKeys(store, bundle);
  if (pending !== undefined) keys.push(backupKey({ clusterId: pending.id.expose(), clusterSecret: pending.secret }));
  yield* openSnapshot(path, bundle, keys);
}

export function localKeys(layout: EncryptionLayout): EncryptionKey[] {
  return layout.flatMap(({ ciphers }) => ciphers.filter(isLocalKey));
}

/** For example `secretbox:key2 (1a2b3c4d5e6f7a8b)`. */
export function keyLabel(key: NeededKey): string {
  const id = key.fingerprint === undefined ? key.kmsKeyId : shortFingerprint(key.fingerprint);
  return id ? `${cipherLabel(key)} (${id})` : cipherLabel(key);
}

/** The keys that a backup needs and the store lacks. Those of a KMS are not Ichor's to keep. */
export function missingKeys({ keys }: Backup, keyring: Keyring): NeededKey[] {
  return keys.filter(({ endpoint, fingerprint }) => endpoint === undefined && !keyring.has(fingerprint));
}

/** The EncryptionConfiguration that reads a backup, or undefined if one of its keys is missing. */
export function restoreLayout({ rules }: Backup, keyring: Keyring): EncryptionLayout | undefined {
  const cipherOf = ({ provider, name, endpoint, fingerprint }: KeyReference): Cipher[] => {
    if (provider === 'identity') return [IDENTITY];
    if (endpoint !== undefined) return [{ provider: 'kms', name, endpoint }];
    const secret = keyring.get(fingerprint);
    return secret === undefined ? [] : [{ provider: provider as EncryptionProvider, name, secret }];
  };
  const layout = rules.map(({ resources, keys }) => ({ resources, ciphers: keys.flatMap(cipherOf) }));
  return layout.every(({ ciphers }, index) => ciphers.length === rules[index]?.keys.length) ? layout : undefined;
}
