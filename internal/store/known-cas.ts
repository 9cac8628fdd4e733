import { CA_TARGETS, caOf } from '../../pkg/bundle/index.ts';
import { readRepairRecord } from './repair-record.ts';
import type { ClusterState, ClusterStore } from './store.ts';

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
export async function knownCas(
  store: Pick<ClusterStore, 'readState' | 'listOperations' | 'readDocument'>,
): Promise<string[]> {
  const rotated = (await store.listOperations()).flatMap(({ status }) => status.caRotation.certificates);
  const { abandoned } = await readRepairRecord(store);
  return [...currentCas(await store.readState()), ...rotated.flatMap((each) => [each.new, each.old]), ...abandoned];
}
