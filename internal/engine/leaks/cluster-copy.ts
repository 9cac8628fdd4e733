import { type LeakedSecret, LeakedSecrets, MAX_LEAKED_SECRETS } from '../../../api/v1alpha1/leaked-secrets.ts';
import type { KubeClient } from '../../../pkg/kube/index.ts';
import { clusterCopy } from '../cluster-copy.ts';

/** An export from before a leak lacks the list of leaked secrets, so the cluster keeps a copy of the list. */
const COPY = clusterCopy('ichor-leaked-secrets', 'secrets.json');

/** The leaked credentials can write the copy, so it may fill only this much of a store's list. */
export const MAX_FROM_COPY = MAX_LEAKED_SECRETS / 4;

/** The newest entries. A copy that is missing or damaged is empty. */
export async function readClusterCopy(client: KubeClient): Promise<LeakedSecret[]> {
  const text = await COPY.read(client);
  try {
    const newest = LeakedSecrets.parse(JSON.parse(text ?? '[]')).slice(-MAX_FROM_COPY);
    // The schema allows a fraction of any length.
    return newest.map((entry) => ({ ...entry, listedAt: new Date(entry.listedAt).toISOString() }));
  } catch {
    return [];
  }
}

/** Replaces the copy. Idempotent. */
export function writeClusterCopy(client: KubeClient, leaked: readonly LeakedSecret[]): Promise<void> {
  return COPY.update(client, () => JSON.stringify(leaked));
}
