import type { SecretsBundle } from '../../../pkg/bundle/index.ts';
import type { Inventory } from '../../rotation/history/custody.ts';
import { rotationTo } from '../../rotation/history/order.ts';
import { readBackupKeys } from '../backup-keys.ts';
import { readChanges, readValues } from '../changes.ts';
import { ENCRYPTION_PATCH_DOCUMENT, KEY_RECORD_DOCUMENT } from '../documents.ts';
import { BUNDLE_FILE } from '../key-files.ts';
import type { KeyCopies } from './key-copies.ts';
import { receiptsOf, unexportedIn } from './key-hold.ts';
import type { KubernetesStore } from './store.ts';

/**
 * The receipts for the secrets in an export that open backups: the cluster identity, the encryption key and whatever is
 * pending. They outlast the receipts of its files, which change with any other secret.
 */
export function secretReceipts({ secrets, pending }: Pick<Inventory, 'secrets' | 'pending'>): string[] {
  return [secrets['cluster-identity'] ?? [], secrets['etcd-encryption'] ?? [], pending]
    .flat()
    .flatMap(receiptsOfSecret);
}

function receiptsOfSecret(fingerprint: string): string[] {
  return receiptsOf({ fingerprint });
}

/** Whether an owner's export holds an encryption key that the store has. */
export async function isKeyExported(store: KubernetesStore, fingerprint: string): Promise<boolean> {
  const [{ copies, files, unexported }, handedIn] = await Promise.all([store.readKeys(), store.exportedKeys()]);
  const given = [...copies.receipts, ...handedIn];
  if ([fingerprint, ...receiptsOfSecret(fingerprint)].some((each) => given.includes(each))) return true;
  const holders = [BUNDLE_FILE, KEY_RECORD_DOCUMENT, ENCRYPTION_PATCH_DOCUMENT];
  return !unexportedIn(files, handedIn).some((name) => holders.includes(name) && unexported.includes(name));
}

/** Whether the owner has a file with the bundle's cluster identity: an export, or the bundle that they registered. */
export async function isIdentityExported(
  store: KubernetesStore,
  bundle: SecretsBundle,
  { keys, receipts, secret, recovery }: KeyCopies,
): Promise<boolean> {
  const given = [...receipts, ...(await store.exportedKeys())];
  if (!unexportedIn(keys, given).includes(BUNDLE_FILE)) return true;
  const secrets = await readValues(store, bundle);
  if (receiptsOfSecret(secrets['cluster-identity'] ?? '').some((each) => given.includes(each))) return true;
  if ((await readBackupKeys(store, bundle)).length === 1) return true;
  const change = rotationTo(
    await readChanges(store, 'without-archive'),
    'cluster-identity',
    secrets['cluster-identity'] ?? '',
  );
  const changedAt = Date.parse(change?.completedAt ?? '');
  return [secret, recovery].every((each) => !each || changedAt < Date.parse(each.metadata.creationTimestamp ?? ''));
}
