import { type LeakedSecret, LeakedSecrets, MAX_LEAKED_SECRETS } from '../../../api/v1alpha1/leaked-secrets.ts';
import type { KubeClient } from '../../../pkg/kube/index.ts';
import { clusterCopy } from '../cluster-copy.ts';

/** The cluster's own copy of the list of leaked secrets. It is needed because an export from before a leak has none. */
const COPY = clusterCopy('ichor-leaked-secrets', 'secrets.json');

/**
 * The most entries to take from the cluster's copy of the list of leaked secrets. Leaked credentials can write that
 * copy, so it must not be able to fill the store's list.
 */
export const MAX_FROM_COPY = MAX_LEAKED_SECRETS / 4;

/** Reads the newest entries of the cluster's list of leaked secrets. A missing or damaged list is read as empty. */
export async function readClusterCopy(client: KubeClient): Promise<LeakedSecret[]> {
  const text = await COPY.read(client);
  try {
    const newest = LeakedSecrets.parse(JSON.parse(text ?? '[]')).slice(-MAX_FROM_COPY);
    // Normalize the timestamps, because the schema allows fractional seconds of any length.
    return newest.map((entry) => ({ ...entry, listedAt: new Date(entry.listedAt).toISOString() }));
  } catch {
    return [];
  }
}

/** Replaces the cluster's copy of the list of leaked secrets. Idempotent. */
export function writeClusterCopy(client: KubeClient, leaked: readonly LeakedSecret[]): Promise<void> {
  return COPY.update(client, () => JSON.stringify(leaked));
}
