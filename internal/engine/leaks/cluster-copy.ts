import { type LeakedSecret, LeakedSecrets, MAX_LEAKED_SECRETS } from '../../../api/v1alpha1/leaked-secrets.ts';
import { type ConfigMapObject, isKubeError, type KubeClient, pathOf } from '../../../pkg/kube/index.ts';

// An export from before a leak lacks the list of leaked secrets, so the cluster keeps a copy of it.

const NAME = 'ichor-leaked-secrets';
const KEY = 'secrets.json';
const COLLECTION = ['api', 'v1', 'namespaces', 'kube-system', 'configmaps'] as const;
const CALL = { deadlineMs: 5_000, doing: `access the ConfigMap kube-system/${NAME}` };

/** The leaked credentials can write the copy, so it may fill only this much of a store's list. */
export const MAX_FROM_COPY = MAX_LEAKED_SECRETS / 4;

/** The newest entries. A copy that is missing or damaged is empty. */
export async function readClusterCopy(client: KubeClient): Promise<LeakedSecret[]> {
  const text = (await readObject(client))?.data?.[KEY];
  try {
    const newest = LeakedSecrets.parse(JSON.parse(text ?? '[]')).slice(-MAX_FROM_COPY);
    // The schema allows a fraction of any length.
    return newest.map((entry) => ({ ...entry, listedAt: new Date(entry.listedAt).toISOString() }));
  } catch {
    return [];
  }
}

/** Replaces the copy. Idempotent. */
export async function writeClusterCopy(client: KubeClient, leaked: readonly LeakedSecret[]): Promise<void> {
  const present = await readObject(client);
  const text = JSON.stringify(leaked);
  if (present?.data?.[KEY] === text) return;
  const labels = { 'app.kubernetes.io/managed-by': 'ichor' };
  const metadata = { name: NAME, namespace: 'kube-system', labels, resourceVersion: present?.metadata.resourceVersion };
  await client.request({
    ...(present
      ? { method: 'PUT', path: pathOf(...COLLECTION, NAME) }
      : { method: 'POST', path: pathOf(...COLLECTION) }),
    body: { apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { [KEY]: text } },
    contentType: 'application/json',
    ...CALL,
  });
}

function readObject(client: KubeClient): Promise<ConfigMapObject | undefined> {
  return client
    .request<ConfigMapObject>({ method: 'GET', path: pathOf(...COLLECTION, NAME), ...CALL })
    .catch((error: unknown) => (isKubeError(error, 'not-found') ? undefined : Promise.reject(error)));
}
