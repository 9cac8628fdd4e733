import { CA_TARGETS, TARGETS, type Target } from '../../../api/v1alpha1/index.ts';
import type { Lease } from '../../../pkg/kube/index.ts';
import { cipherFingerprint } from '../../../pkg/machineconfig/index.ts';
import { publishedIn } from '../../engine/history/published.ts';
import { knownLeaks } from '../../engine/leaks/exposure.ts';
import { encryptionKey, secretsInBundle, secretsOnNode } from '../../engine/leaks/held.ts';
import { secretDrift } from '../../engine/observe/secret-drift.ts';
import type { Session } from '../../engine/session.ts';
import { isKnown } from '../../rotation/context.ts';
import { type Verdict, verdictOf } from '../../rotation/history/compare.ts';
import { relation } from '../../rotation/history/order.ts';
import { recordedValue, valueInUse } from '../../rotation/history/revival.ts';
import { ciphersOf } from '../../rotation/keys/adopt.ts';
import { type HeldSecret, leakedAmong } from '../../rotation/leaks.ts';
import type { MachineObservation } from '../../rotation/observation.ts';
import type { SecretDrift } from '../../rotation/repair/model.ts';
import { readBundleValues, readChanges, readValues } from '../../store/changes.ts';
import type { ClusterState, ClusterStore } from '../../store/index.ts';
import { readKeyRecord } from '../../store/key-record.ts';
import { readKnowledge } from '../../store/knowledge.ts';
import { readCurrentKeys } from '../../store/retired-keys.ts';
import { claimantOf, isOver, readClaim } from '../claim.ts';
import { noteIn } from '../claim-note.ts';

/** The result of checking whether a store is out of date, compared with the control planes. */
export interface Outdated {
  /** The secrets for which the store is not known to be current. */
  readonly targets: readonly Target[];
  /** The secrets in `targets` for which the control planes, rather than the store, may have the older value. */
  readonly unordered: readonly Target[];
  /** The secrets for which both the store and the control planes have reverted to a value that a rotation replaced. */
  readonly revived: readonly Target[];
  /**
   * True if the only difference is that the control planes encrypt with a key that was added ahead of the store's key.
   * A key rotation can start from that state.
   */
  readonly isKeyAdded: boolean;
  /** The Lease of a rotation that was started from another store, if its new secrets are the only difference. */
  readonly claim?: Lease | undefined;
}

/** Options for {@link readOutdated}. */
export interface OutdatedOptions {
  /** The drift of the machines, if the caller has already read it. */
  readonly drift?: readonly SecretDrift[] | undefined;
  /** If true, ignore the rotation history that is published in the cluster, because leaked credentials can edit it. */
  readonly isAfterLeak?: boolean;
}

/** The secrets of a control plane whose config could be read. */
interface Plane {
  readonly held: readonly HeldSecret[];
  /** The secret values that this control plane uses and the store does not. */
  readonly others: ReadonlyMap<Target, string>;
}

/** A placeholder for the Talos CA of a node that rejects the store's Talos CA. */
const UNTRUSTED = 'untrusted';

/** Compares each secret of the store with the control planes. The rotation history tells which value is newer. */
export async function readOutdated(
  store: ClusterStore,
  session: Pick<Session, 'talos' | 'anyKube'>,
  machines: readonly MachineObservation[],
  { drift: known, isAfterLeak }: OutdatedOptions = {},
): Promise<Outdated> {
  const controlPlanes = machines.filter(({ role }) => role === 'controlplane');
  const state = await store.readState();
  const values = await readValues(store, state.bundle);
  const keys = (await readCurrentKeys(store, state.bundle)).map(({ secret }) => encryptionKey(secret));
  const drift = (known ?? (await secretDrift(store, session, controlPlanes)).drift).filter(({ machine }) =>
    controlPlanes.some(({ name }) => name === machine),
  );
  const isOurKey = await knownKeys(store, state, keys);
  const planes: Plane[] = [];
  for (const plane of controlPlanes) {
    const held = isKnown(plane) ? await secretsOnNode(session, plane).catch(() => undefined) : undefined;
    const own = drift.filter(({ machine }) => machine === plane.name);
    if (held !== undefined) planes.push({ held, others: othersOn(held, own, state, isOurKey) });
  }
  const untrusted = controlPlanes.filter(isUntrusted).length;
  const isAlike = untrusted === 0 && planes.every(({ others }) => others.size === 0);

  const inStore = [...secretsInBundle(state.bundle), ...keys];
  const revoked = (isAlike ? [] : await knownLeaks(store, session, machines)).filter((entry) => entry.revoked);
  const histories = {
    own: await readChanges(store, isAlike ? 'without-archive' : undefined),
    published: isAfterLeak ? [] : await publishedIn(session, machines),
  };
  const rotating = await rotatingTargets(store, state);
  const inBundle = await readBundleValues(store, state.bundle);
  const verdicts = TARGETS.map((target): Verdict => {
    const toPatch = relation(histories.own, target, inBundle[target] ?? '', values[target] ?? '');
    if (toPatch === 'store-is-behind' && !rotating.includes(target)) return 'outdated';
    const differences = planes.flatMap(({ others }) => others.get(target) ?? []);
    const stored = inStore.filter((each) => recordedValue(each) === values[target]);
    return verdictOf(histories, {
      target,
      stored: values[target] ?? '',
      isRevoked: leakedAmong(revoked, stored).length > 0,
      isRotating: rotating.includes(target),
      controlPlanes: controlPlanes.length,
      matching: planes.length - differences.length,
      differences: [...differences, ...Array(target === 'talos' ? untrusted : 0).fill(UNTRUSTED)],
    });
  });
  const those = (...wanted: Verdict[]): Target[] =>
    TARGETS.filter((_, index) => wanted.some((each) => each === verdicts[index]));

  // Detect a rotation that was started from another store. Until Issuing, nodes trust its new secrets but do not use
  // them, so the comparison above finds no difference.
  const extra = planes
    .flatMap(({ held }) => held)
    .filter(({ fingerprint }) => !inStore.some((each) => each.fingerprint === fingerprint));
  const answering = controlPlanes.filter(isKnown);
  const claim = extra.length === 0 ? undefined : await session.anyKube(answering, readClaim).catch(() => undefined);
  const started = (await claimedElsewhere(store, claim)).filter((target) =>
    extra.some((each) => each.target === target),
  );
  const behind = those('outdated', 'unordered');
  return {
    targets: TARGETS.filter((target) => behind.includes(target) || started.includes(target)),
    unordered: those('unordered').filter((target) => !started.includes(target)),
    revived: those('revived'),
    isKeyAdded: behind.join() === 'etcd-encryption' && !drift.some(isEncryption) && started.length === 0,
    claim: behind.length === 0 ? claim : undefined,
  };
}

/** The secret values that a control plane uses and that are in neither the bundle nor a stored rotation. */
function othersOn(
  held: readonly HeldSecret[],
  drift: readonly SecretDrift[],
  { bundle, previous = bundle, record }: ClusterState,
  isOurKey: (fingerprint: string) => boolean,
): Map<Target, string> {
  const others = new Map<Target, string>();
  for (const target of CA_TARGETS) {
    const issuing = valueInUse(held, target);
    const ours = [bundle, previous].map((each) => valueInUse(secretsInBundle(each), target));
    if (issuing !== undefined && ![...ours, record?.targets[target]?.certificate.fingerprint].includes(issuing))
      others.set(target, issuing);
  }
  // Check the write key separately. A rotation with `--retain-keys` leaves the store's key on the nodes, so the new key
  // does not show as drift.
  const writer = valueInUse(held, 'etcd-encryption');
  if (writer !== undefined && !isOurKey(writer)) others.set('etcd-encryption', writer);
  for (const { target, found } of drift) if (found[0] !== undefined) others.set(target, found[0]);
  return others;
}

/**
 * Returns a test for whether an encryption key is current in the store or planned in its key rotation record.
 * Fingerprints are compared, because the record may have been restored from a backup.
 */
async function knownKeys(
  store: ClusterStore,
  { bundle }: ClusterState,
  current: readonly HeldSecret[],
): Promise<(fingerprint: string) => boolean> {
  const record = await readKeyRecord(store, bundle).catch(() => 'damaged' as const);
  if (record === 'damaged' || current.length === 0) return () => true;
  const planned = (record?.encryption?.route ?? []).flatMap(ciphersOf).map(cipherFingerprint);
  return (fingerprint) => planned.includes(fingerprint) || current.some((key) => key.fingerprint === fingerprint);
}

/** The targets of the store's unfinished rotations. If a rotation record is unreadable, returns all targets. */
async function rotatingTargets(store: ClusterStore, { lost }: ClusterState): Promise<readonly Target[]> {
  const recorded = (await readKnowledge(store)).records.flatMap(({ targets }) =>
    targets.length > 0 ? targets : TARGETS,
  );
  return [...recorded, ...(lost?.targets ?? [])];
}

/** The targets of the rotation that holds the Lease `claim`, if it is unfinished and unknown to this store. */
async function claimedElsewhere(store: ClusterStore, claim: Lease | undefined): Promise<readonly Target[]> {
  const note = claim && noteIn(claim);
  if (claim === undefined || note === undefined) return [];
  const claimant = await claimantOf(store, '', undefined);
  const uids = (await store.listOperations()).map(({ metadata }) => metadata.uid);
  const ours = [...uids, ...(claimant.replaces ?? []), claimant.rotation];
  return isOver(claim, claimant) || note.owners.some((owner) => ours.includes(owner)) ? [] : note.targets;
}

/** Whether a node and this store reject each other's certificates, for a reason other than a wrong clock. */
export function isUntrusted({ talos }: MachineObservation): boolean {
  return !talos.known && talos.why === 'untrusted' && !talos.blamesClock;
}

function isEncryption({ target }: { readonly target: Target }): boolean {
  return target === 'etcd-encryption';
}
