import { revisionOfKey } from '../../api/v1alpha1/key-source.ts';
import type { PairReport, PolicyClusterStatus, SeedBundle } from '../../api/v1alpha1/resources/index.ts';
import { firstCleanRevision } from './leaks.ts';
import type { ObservedSeed, PolicyObservation, Tracked } from './model.ts';

/**
 * The last revision of the pair's derived key that the cluster rolled out, or 0. Rotations to random keys do not count,
 * because each cluster numbered those on its own.
 */
export function derivedRevision({ revision, checkValue }: PolicyClusterStatus): number {
  return checkValue === undefined ? 0 : revision;
}

/**
 * The revision of the pair's key that a cluster encrypts with. The nodes show it even if the policy's status is lost.
 */
export function writtenRevision({ status, cluster }: Pick<Tracked, 'status' | 'cluster'>): number {
  return Math.max(derivedRevision(status), newestOf(cluster.keys?.writes));
}

function newestOf(keys: readonly string[] = []): number {
  return Math.max(0, ...keys.map(revisionOfKey));
}

/** The revision of the pair's key that the Active was encrypting with when it issued this seed bundle. */
function previousOf({ revision, follows }: SeedBundle): number {
  return follows ?? revision - 1;
}

/** Whether the Active skipped this revision of the pair's key, and never encrypted with it. */
export function isSkipped(seeds: readonly SeedBundle[], revision: number): boolean {
  return seeds.some((seed) => previousOf(seed) < revision && revision < seed.revision);
}

/** Whether the other cluster of the pair has finished rolling out this revision of the shared key. */
export function isCompletedBy(peers: readonly PairReport[], seeds: readonly SeedBundle[], revision: number): boolean {
  if (isSkipped(seeds, revision)) return false;
  return seeds.some((seed) => seed.revision > revision) || peers.some((peer) => peer.activeRevision >= revision);
}

/** Whether the pair's other cluster may have encrypted with this key revision, so that this cluster needs the key. */
export function isUsedBy(peers: readonly PairReport[], seeds: readonly SeedBundle[], revision: number): boolean {
  const isActivating = peers.some((peer) => peer.revision === revision && peer.phase === 'Activating');
  return isActivating || isCompletedBy(peers, seeds, revision);
}

/** The seed bundles of an observation. */
export function bundlesOf({ seeds }: Pick<PolicyObservation, 'seeds'>): SeedBundle[] {
  return seeds.map(({ bundle }) => bundle);
}

/**
 * The revision of the pair's key that this cluster rolls out next. A cluster that is behind skips to the revision that
 * the other cluster uses, because the stored objects were re-encrypted with that key.
 */
export function nextRevision(observation: PolicyObservation, tracked: Tracked, peers: readonly PairReport[]): number {
  const seeds = bundlesOf(observation);
  const newest = seeds.at(-1);
  const own = derivedRevision(tracked.status) + (mustRepeat(observation.seeds, tracked) ? 0 : 1);
  const completed = [newest ? previousOf(newest) : 0, ...peers.map(({ activeRevision }) => activeRevision)];
  const least = Math.max(own, writtenRevision(tracked), ...completed);
  const clean = firstCleanRevision(observation);
  const issued = seeds.find(({ revision }) => revision >= Math.max(least, clean) && !isSkipped(seeds, revision));
  if (issued !== undefined) return issued.revision;
  // Never reuse the revision number of a key on the nodes. Even if this cluster lost that key's seed bundle, the other
  // cluster of the pair has it.
  const taken = [newest?.revision ?? 0, newestOf(tracked.cluster.keys?.reads)];
  const isLeaked = clean === Number.POSITIVE_INFINITY;
  return Math.max(least, ...[...taken, ...(isLeaked ? completed : [])].map((revision) => revision + 1));
}

/**
 * Whether a Standby must repeat its last rotation to the pair's key, because a manual rotation has replaced that key or
 * the key does not match the seed bundle.
 */
function mustRepeat(seeds: readonly ObservedSeed[], { status, cluster }: Tracked): boolean {
  const seed = seeds.find(({ bundle }) => bundle.revision === derivedRevision(status));
  if (cluster.side?.role !== 'Standby' || seed === undefined) return false;
  return status.replacedBy !== undefined || seed.bundle.checkValue !== status.checkValue;
}
