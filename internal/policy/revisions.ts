import { revisionOfKey } from '../../api/v1alpha1/key-source.ts';
import type { PairReport, PolicyClusterStatus, SeedBundle } from '../../api/v1alpha1/resources/index.ts';
import { firstCleanRevision } from './leaks.ts';
import type { ObservedSeed, PolicyObservation, Tracked } from './model.ts';

/**
 * The last revision that the cluster completed with a derived key, or 0. Revisions with random keys do not count,
 * because each side numbered those on its own.
 */
export function derivedRevision({ revision, checkValue }: PolicyClusterStatus): number {
  return checkValue === undefined ? 0 : revision;
}

/** The revision that a cluster encrypts with. It can be read from the nodes even if the policy's status was lost. */
export function writtenRevision({ status, cluster }: Pick<Tracked, 'status' | 'cluster'>): number {
  return Math.max(derivedRevision(status), newestOf(cluster.keys?.writes));
}

function newestOf(keys: readonly string[] = []): number {
  return Math.max(0, ...keys.map(revisionOfKey));
}

/** The revision that the Active wrote with when it issued a seed bundle. */
function previousOf({ revision, follows }: SeedBundle): number {
  return follows ?? revision - 1;
}

/** Whether the Active went past a revision without ever writing with it. */
export function isSkipped(seeds: readonly SeedBundle[], revision: number): boolean {
  return seeds.some((seed) => previousOf(seed) < revision && revision < seed.revision);
}

/** Whether the other side has completed a revision. */
export function isCompletedBy(peers: readonly PairReport[], seeds: readonly SeedBundle[], revision: number): boolean {
  if (isSkipped(seeds, revision)) return false;
  return seeds.some((seed) => seed.revision > revision) || peers.some((peer) => peer.activeRevision >= revision);
}

/** Whether the other side may have written with a revision, so that this side needs its key. */
export function isUsedBy(peers: readonly PairReport[], seeds: readonly SeedBundle[], revision: number): boolean {
  const isActivating = peers.some((peer) => peer.revision === revision && peer.phase === 'Activating');
  return isActivating || isCompletedBy(peers, seeds, revision);
}

/** The seed bundles of an observation. */
export function bundlesOf({ seeds }: Pick<PolicyObservation, 'seeds'>): SeedBundle[] {
  return seeds.map(({ bundle }) => bundle);
}

/**
 * The key revision that this side rolls out next. A side that is behind skips to the other side's active revision,
 * because the stored objects were re-encrypted with that key.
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
  // If a revision is on the nodes, the other side has its seed bundle even if this side lost it, so its number is
  // taken.
  const taken = [newest?.revision ?? 0, newestOf(tracked.cluster.keys?.reads)];
  const isLeaked = clean === Number.POSITIVE_INFINITY;
  return Math.max(least, ...[...taken, ...(isLeaked ? completed : [])].map((revision) => revision + 1));
}

/** Whether a Standby lacks the key of the revision that it has completed. */
function mustRepeat(seeds: readonly ObservedSeed[], { status, cluster }: Tracked): boolean {
  const seed = seeds.find(({ bundle }) => bundle.revision === derivedRevision(status));
  if (cluster.side?.role !== 'Standby' || seed === undefined) return false;
  return status.replacedBy !== undefined || seed.bundle.checkValue !== status.checkValue;
}
