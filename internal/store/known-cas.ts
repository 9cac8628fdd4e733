import { isCaTarget } from '../../api/v1alpha1/index.ts';
import { CA_TARGETS, caOf } from '../../pkg/bundle/index.ts';
import { type HistoryStore, readChanges } from './changes.ts';
import type { ClusterState } from './store.ts';

/** Fingerprints of the CAs in the bundle and in a rotation in progress. */
export function currentCas({ bundle, record }: Pick<ClusterState, 'bundle' | 'record'>): string[] {
  return CA_TARGETS.flatMap((target) => [
    caOf(bundle, target).certificate.fingerprint,
    record?.targets[target]?.certificate.fingerprint,
    record?.replaces[target],
  ]).filter((fingerprint) => fingerprint !== undefined);
}

/**
 * Fingerprints of every CA that this cluster is known to have had, the current ones first. They identify its entries in
 * a talosconfig or a kubeconfig: names and addresses are often reused between clusters.
 */
export async function knownCas(store: HistoryStore): Promise<string[]> {
  const changes = (await readChanges(store, 'without-archive')).filter(({ target }) => isCaTarget(target));
  return [...currentCas(await store.readState()), ...changes.flatMap(({ from, to }) => [to, from ?? to])];
}
