import { type PairReport, type PairStatus, RUN_ANNOTATIONS } from '../../api/v1alpha1/resources/index.ts';
import { firstCleanRevision, leakedRoot } from './leaks.ts';
import { blocked, type ObservedSeed, type PolicyObservation, type Tracked, type Verdict, waiting } from './model.ts';
import { bundlesOf, derivedRevision, isSkipped, nextRevision } from './revisions.ts';

const HAS_KEY: readonly string[] = ['Prepared', 'Activating', 'Active'];

/** One side of an Active/Standby pair. */
export interface Side {
  readonly status: PairStatus;
  /** The revision that this side rolls out now or next, and its seed bundle if that exists. */
  readonly next: number;
  readonly seed: ObservedSeed | undefined;
  /** Whether revision `next` was issued before a leak became known, so that its key is not safe. */
  readonly isRetired: boolean;
  /** Why nothing may start or be approved. */
  readonly blocker: Verdict | undefined;
  readonly peers: readonly PairReport[];
}

/** A cluster's state as one side of a pair. Undefined unless the policy uses deterministic keys. */
export function sideOf(observation: PolicyObservation, tracked: Tracked): Side | undefined {
  const { policy, reports } = observation;
  if (policy.spec.etcdEncryption?.deterministic === undefined) return undefined;
  const { cluster, status } = tracked;
  const role = cluster.side?.role ?? 'Unknown';
  const peers = reports.filter(({ member }) => member !== cluster.side?.member);
  const next = revisionOf(observation, tracked, peers);
  const seed = seedOf(observation, tracked, next);
  const clean = firstCleanRevision(observation);
  const isRetired = seed !== undefined && next < clean;
  const blocker =
    roleBlocker(observation, tracked, peers) ??
    (isRetired ? undefined : rootBlocker(observation)) ??
    mismatch(observation, seed);
  const side = { next, seed, blocker, peers, isRetired };
  const common = { role, ...(derivedRevision(status) < clean && { replacesLeakedKey: true }) } as const;
  if (seed === undefined && status.current?.revision === undefined) {
    const { checkValue } = status;
    const revisions = role === 'Active' ? peers.map(({ activeRevision }) => activeRevision) : [];
    const standbyRevision = revisions.length > 0 ? Math.min(...revisions) : undefined;
    return {
      ...side,
      status: {
        ...common,
        standbyRevision,
        revision: derivedRevision(status),
        checkValue,
        phase: checkValue ? 'Active' : undefined,
      },
    };
  }
  const phase = phaseOf(tracked, seed);
  const standby = role === 'Active' && phase !== 'Activating' ? standbyOf(peers, seed) : undefined;
  return { ...side, status: { ...common, revision: next, phase, checkValue: seed?.checkValue, standby } };
}

/**
 * The revision that this side works on. A run is claimed with a revision before its operation exists, and a leak may
 * retire that revision in between.
 */
function revisionOf(observation: PolicyObservation, tracked: Tracked, peers: readonly PairReport[]): number {
  const { revision, state } = tracked.status.current ?? {};
  if (revision === undefined) return nextRevision(observation, tracked, peers);
  const isIssued = observation.seeds.some(({ bundle }) => bundle.revision === revision);
  const isRetired =
    isSkipped(bundlesOf(observation), revision) || (isIssued && revision < firstCleanRevision(observation));
  return state === 'Claimed' && isRetired ? nextRevision(observation, tracked, peers) : revision;
}

/**
 * Finds the seed bundle for a revision. A Standby that has loaded its key still has that key after its root secret is
 * replaced.
 */
function seedOf(
  { seeds }: PolicyObservation,
  { cluster, status }: Tracked,
  revision: number,
): ObservedSeed | undefined {
  const seed = seeds.find(({ bundle }) => bundle.revision === revision);
  const isLoaded = cluster.side?.role === 'Standby' && status.current?.checkValue === seed?.bundle.checkValue;
  return seed && isLoaded ? { ...seed, checkValue: seed.bundle.checkValue } : seed;
}

function rootBlocker(observation: PolicyObservation): Verdict | undefined {
  const entry = leakedRoot(observation);
  return (
    entry &&
    blocked(
      'RootLeaked',
      `the root was stored in the cluster whose leak ${entry.operation} listed; replace it on both sides`,
    )
  );
}

/** Whether a side has loaded the key of the revision that it reports. */
export function hasKeyOf({ phase, checkValue }: Pick<PairReport, 'phase' | 'checkValue'>): boolean {
  return checkValue !== undefined && phase !== undefined && HAS_KEY.includes(phase);
}

function roleBlocker(
  { clusters }: PolicyObservation,
  { cluster }: Tracked,
  peers: readonly PairReport[],
): Verdict | undefined {
  if (cluster.side === undefined) return waiting('ClusterNotReady', `cannot detect the role: ${cluster.unavailable}`);
  const { role } = cluster.side;
  const detected = clusters.flatMap((other) => (other !== cluster && other.side ? [other.side] : []));
  const others = [...detected, ...peers.filter((peer) => !detected.some(({ member }) => member === peer.member))];
  const active = others.find((other) => other.role === 'Active');
  if (role === 'Active' && active)
    return blocked('RoleConflict', `both ${cluster.name} and ${active.member} are Active`);
  if (role === 'Active' || active || others[0] === undefined) return undefined;
  return blocked('RoleConflict', `neither ${cluster.name} nor ${others[0].member} is Active`);
}

function mismatch({ policy }: PolicyObservation, seed: ObservedSeed | undefined): Verdict | undefined {
  if (seed === undefined || seed.checkValue === seed.bundle.checkValue) return undefined;
  const own = policy.spec.etcdEncryption?.deterministic;
  const field = (['replicationGroupID', 'dimension'] as const).find((name) => own?.[name] !== seed.bundle[name]);
  return blocked(
    'KeyCheckMismatch',
    `spec.etcdEncryption.deterministic.${field ?? 'rootSecretRef'} does not match seed bundle ${seed.bundle.revision}: the key check value is ${seed.checkValue} here and ${seed.bundle.checkValue} in the bundle`,
  );
}

function phaseOf({ operation, status, cluster }: Tracked, seed: ObservedSeed | undefined): PairStatus['phase'] {
  if (seed !== undefined && seed.checkValue !== seed.bundle.checkValue) return 'Failed';
  if (operation === undefined || status.current?.revision === undefined) return 'Preparing';
  // A run from before the policy became deterministic has a random key.
  if (status.current.checkValue === undefined) return 'Preparing';
  if (!operation.spec.keyRotation?.awaitApproval) return 'Activating';
  const { generation, annotations, deletionTimestamp } = operation.metadata;
  // After the operation is given another key, its status describes the previous key until the engine has
  // seen the change.
  const isLoaded =
    operation.status.reason === 'WaitingApproval' &&
    operation.status.observedGeneration === generation &&
    deletionTimestamp === undefined &&
    annotations[RUN_ANNOTATIONS.checkValue] === seed?.checkValue;
  if (!isLoaded) return operation.status.phase === 'Paused' ? 'Failed' : 'Preparing';
  return cluster.side?.role === 'Standby' ? 'Prepared' : 'WaitingApproval';
}

function standbyOf(peers: readonly PairReport[], seed: ObservedSeed | undefined): PairStatus['standby'] {
  if (peers.length === 0) return 'Unknown';
  const current = peers.filter(({ revision }) => revision === seed?.bundle.revision);
  if (current.some(({ checkValue }) => checkValue && checkValue !== seed?.bundle.checkValue)) return 'Mismatch';
  const prepared = current.filter(hasKeyOf);
  return prepared.length === peers.length ? 'Prepared' : 'NotPrepared';
}

/** What a side with a revision in progress is waiting for, if that is the other side or a person. */
export function pairVerdict({ status, seed, next, blocker }: Side): Verdict | undefined {
  if (status.phase === 'Activating') return undefined;
  if (blocker !== undefined) return blocker;
  if (seed === undefined) return waiting('SeedBundleMissing', `waiting for seed bundle ${next}`);
  if (status.standby === 'Mismatch')
    return blocked('KeyCheckMismatch', `the Standby derives a different key for revision ${next}`);
  if (status.phase === 'Prepared')
    return waiting('ApprovalPending', `revision ${next} is prepared; waiting for the Active`);
  if (status.phase !== 'WaitingApproval') return undefined;
  const name = `revision ${next}${status.replacesLeakedKey ? ', which replaces a leaked key' : ''}`;
  if (status.standby === 'NotPrepared') return waiting('StandbyNotPrepared', `the Standby has not prepared ${name}`);
  const standby = status.standby === 'Prepared' ? 'the Standby is Prepared' : 'no Standby has reported';
  return waiting(
    'ApprovalPending',
    `${name}${status.replacesLeakedKey ? ',' : ''} is waiting for approval; ${standby}`,
  );
}
