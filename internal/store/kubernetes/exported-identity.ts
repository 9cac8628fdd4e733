import type { SecretsBundle } from '../../../pkg/bundle/index.ts';
import { isKubeError, type KubeClient, type KubeObject } from '../../../pkg/kube/index.ts';
import { scanCertificates } from '../../../pkg/pki/index.ts';
import type { Inventory } from '../../rotation/history/custody.ts';
import { rotationTo } from '../../rotation/history/order.ts';
import { readBackupKeys } from '../backup-keys.ts';
import { readChanges, readValues } from '../changes.ts';
import { BUNDLE_FILE } from '../key-files.ts';
import type { KeyCopies } from './key-copies.ts';
import { receiptsOf, unexportedIn } from './key-hold.ts';
import { CONFIG_MAP, objectsOf } from './objects.ts';
import type { KubernetesStore } from './store.ts';

/**
 * The receipts for the identities in an export, current or pending. They outlast the receipts of its files, which
 * change with any other secret.
 */
export function identityReceipts({ secrets, pending }: Pick<Inventory, 'secrets' | 'pending'>): string[] {
  const held = [secrets['cluster-identity'] ?? [], pending].flat();
  return receiptsOf(Object.fromEntries(held.map((each) => [each, each])));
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
  if (identityReceipts({ secrets, pending: [] }).some((each) => given.includes(each))) return true;
  if ((await readBackupKeys(store, bundle)).length === 1) return true;
  const change = rotationTo(
    await readChanges(store, 'without-archive'),
    'cluster-identity',
    secrets['cluster-identity'] ?? '',
  );
  const changedAt = Date.parse(change?.completedAt ?? '');
  return [secret, recovery].every((each) => !each || changedAt < Date.parse(each.metadata.creationTimestamp ?? ''));
}

/**
 * Whether the pods of a namespace trust the bundle's Kubernetes CA. That identifies the controller's own cluster for a
 * user who reaches it through a proxy, and whose kubeconfig therefore has another CA.
 */
export async function publishesCaOf(client: KubeClient, namespace: string, bundle: SecretsBundle): Promise<boolean> {
  type RootCa = KubeObject & { readonly data?: Readonly<Record<string, string>> };
  const published = await objectsOf<RootCa>(client, CONFIG_MAP, namespace)
    .get('kube-root-ca.crt')
    .catch((error: unknown) => (isKubeError(error, 'forbidden') ? undefined : Promise.reject(error)));
  const own = bundle.kubernetes.certificate.fingerprint;
  const { certificates } = scanCertificates(published?.data?.['ca.crt'] ?? '');
  return certificates.some(({ fingerprint }) => fingerprint === own);
}
