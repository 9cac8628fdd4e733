import { join } from 'node:path';
import {
  CA_TARGETS,
  type NextStep,
  TARGETS,
  type TalosOperation,
  type Target,
  targetsOfOperation,
} from '../../../api/v1alpha1/index.ts';
import { caOf, type SecretsBundle, secretFingerprints } from '../../../pkg/bundle/index.ts';
import type { Lease } from '../../../pkg/kube/index.ts';
import { cipherFingerprint } from '../../../pkg/machineconfig/index.ts';
import { knownLeaks } from '../../engine/leaks/exposure.ts';
import { encryptionKey, secretsInBundle, secretsOnNode } from '../../engine/leaks/held.ts';
import { secretDrift } from '../../engine/observe/secret-drift.ts';
import type { Session } from '../../engine/session.ts';
import { readUsedSecrets } from '../../engine/source/used.ts';
import { HELD_CAS } from '../../rotation/ca/targets/repair.ts';
import { isKnown, type KnownMachine } from '../../rotation/context.ts';
import { replacementsOf } from '../../rotation/history/changes.ts';
import { ciphersOf } from '../../rotation/keys/adopt.ts';
import { leakedAmong } from '../../rotation/leaks.ts';
import type { MachineObservation } from '../../rotation/observation.ts';
import { run } from '../../rotation/remedies/remedy.ts';
import type { SecretDrift } from '../../rotation/repair/model.ts';
import { commandLine } from '../../store/command-line.ts';
import { type ClusterStore, readRepairRecord } from '../../store/index.ts';
import { readKeyRecord } from '../../store/key-record.ts';
import { straysOf } from '../../store/lost-rotation.ts';
import { readCurrentKeys, readCurrentLayout } from '../../store/retired-keys.ts';
import { claimantOf, claimRefusal, ownerOf, readClaim } from '../claim.ts';
import { noteIn } from '../claim-note.ts';
import type { ClusterContext } from '../cluster-view.ts';
import { OperationError } from '../error.ts';

const WENT_BACK =
  'If an old config was applied to the control planes, the bundle is right: apply one generated from it with talosctl apply-config --mode reboot. That may need the old talosconfig.';

/** How a store lags behind its control planes. */
export interface Outdated {
  readonly targets: readonly Target[];
  /** The only difference is an encryption key in front of the store's, which a key rotation can start from. */
  readonly isKeyAdded: boolean;
  /** The claim of a rotation elsewhere, if its new secrets are the only difference. */
  readonly claim?: Lease | undefined;
}

/**
 * Finds the secrets for which most control planes have a value that this store has never had. A value that it has had,
 * or that was revoked after a leak, is drift: the node went back, and the store is right. `known` is the
 * drift of these machines, if the caller has read it.
 */
export async function readOutdated(
  store: ClusterStore,
  session: Pick<Session, 'talos' | 'anyKube'>,
  machines: readonly MachineObservation[],
  known?: readonly SecretDrift[],
): Promise<Outdated> {
  const planes = machines.filter(({ role }) => role === 'controlplane');
  const isMost = (count: number): boolean => count * 2 > planes.length;
  if (isMost(planes.filter(isUntrusted).length)) return { targets: ['talos'], isKeyAdded: false };

  const { bundle, lost, record } = await store.readState();
  const all = known ?? (await secretDrift(store, session, planes)).drift;
  const drift = all.filter(({ machine }) => planes.some(({ name }) => name === machine));
  const stored = (await readCurrentKeys(store, bundle)).map(({ secret }) => encryptionKey(secret).fingerprint);
  const isPlanned = await plannedKeys(store, bundle);
  const answering = planes.filter(isKnown);
  const secrets = await Promise.all(answering.map((plane) => secretsOnNode(session, plane).catch(() => [])));
  /** The values that a node works with and the store lacks. A CA has two fingerprints: its certificate's and its key's. */
  function differences(plane: KnownMachine, index: number): { target: Target; ids: readonly string[] }[] {
    const { standing, pki } = plane.talos.value;
    const held = secrets[index] ?? [];
    const inUse = (target: Target): string =>
      held.find((each) => each.target === target && !each.isReadOnly)?.fingerprint ?? '';
    const cas = CA_TARGETS.flatMap((target) => {
      const [issuing = ''] = HELD_CAS[target](pki);
      const ours: unknown[] = [caOf(bundle, target), record?.targets[target]].map((ca) => ca?.certificate.fingerprint);
      const isOther = standing[target].stage === 'Foreign' && issuing !== '' && !ours.includes(issuing);
      return isOther ? { target, ids: [issuing, inUse(target)] } : [];
    });
    const others = drift
      .filter(({ machine, found }) => machine === plane.name && found.length > 0)
      .map(({ target, found }) => ({ target, ids: found.slice(0, 1) }));
    // A rotation that retains the previous key leaves the store's on the nodes, so that is no drift.
    const writer = inUse('etcd-encryption');
    const isAdded =
      writer !== '' &&
      stored.length > 0 &&
      !stored.includes(writer) &&
      !isPlanned(writer) &&
      !others.some(isEncryption);
    return [...cas, ...others, ...(isAdded ? [{ target: 'etcd-encryption' as const, ids: [writer] }] : [])];
  }
  const found = answering.flatMap(differences);
  const agreed = [...Map.groupBy(found, ({ target, ids }) => `${target} ${ids[0]}`).values()]
    .filter(({ length }) => isMost(length))
    .flatMap((group) => group.slice(0, 1));
  // Until Issuing, the new secret of a rotation is only accepted, which is no drift.
  const own = [...secretsInBundle(bundle).map(({ fingerprint }) => fingerprint), ...stored];
  const extra = secrets.flat().filter(({ fingerprint }) => !own.includes(fingerprint));
  const claim = extra.length === 0 ? undefined : await session.anyKube(answering, readClaim).catch(() => undefined);
  const started = (await claimedElsewhere(store, claim)).filter((target) =>
    extra.some((each) => each.target === target),
  );
  if (agreed.length === 0) return { targets: started, isKeyAdded: false, claim };

  const revoked = (await knownLeaks(store, session, machines)).filter((entry) => entry.revoked);
  const earlier = new Set([
    ...(await readUsedSecrets(store, 'readable')),
    ...(await readRepairRecord(store)).abandoned,
    ...straysOf(lost),
    ...stored,
    ...revoked.map(({ fingerprint }) => fingerprint),
  ]);
  const superseded = [
    ...leakedAmong(revoked, secretsInBundle(bundle)).map(({ target }) => target),
    ...(await replacedSince(store, bundle)),
  ];
  const targets = agreed
    .filter(({ target, ids }) => superseded.includes(target) || !ids.some((id) => earlier.has(id)))
    .map(({ target }) => target);
  const isKeyAdded = targets.join() === 'etcd-encryption' && !drift.some(isEncryption) && started.length === 0;
  return { targets: TARGETS.filter((target) => targets.includes(target) || started.includes(target)), isKeyAdded };
}

/** Whether the key rotation in the store accounts for an encryption key. Its record may come from a backup. */
async function plannedKeys(store: ClusterStore, bundle: SecretsBundle): Promise<(fingerprint: string) => boolean> {
  const record = await readKeyRecord(store, bundle).catch(() => 'damaged' as const);
  if (record === undefined) return () => false;
  if (record === 'damaged') return () => true;
  const keys = (record.encryption?.route ?? []).flatMap(ciphersOf).map(cipherFingerprint);
  return (fingerprint) => keys.includes(fingerprint);
}

/** The secrets of the bundle that an operation has replaced. A bundle Secret can be restored without its operations. */
async function replacedSince(store: ClusterStore, bundle: SecretsBundle): Promise<Target[]> {
  const changes = (await store.listOperations())
    .filter(({ status }) => status.phase === 'Completed')
    .toSorted((a, b) => a.metadata.creationTimestamp.localeCompare(b.metadata.creationTimestamp))
    .flatMap(replacementsOf);
  const [writer] = ciphersOf(await readCurrentLayout(store, bundle)).map(cipherFingerprint);
  const own = { ...secretFingerprints(bundle), 'etcd-encryption': writer };
  return TARGETS.filter((target) => {
    const last = changes.findLast((each) => each.target === target && [each.old, each.new].includes(own[target]));
    return own[target] !== undefined && last !== undefined && last.new !== own[target];
  });
}

/** The targets of a claimed rotation that this store knows nothing of. */
async function claimedElsewhere(store: ClusterStore, claim: Lease | undefined): Promise<readonly Target[]> {
  const note = claim && noteIn(claim);
  if (note === undefined) return [];
  const { lost } = await store.readState();
  const uids = (await store.listOperations()).map(({ metadata }) => metadata.uid);
  const ours = [...uids, ...(lost?.owners ?? []), (await claimantOf(store, '', undefined)).rotation];
  return note.owners.some((owner) => ours.includes(owner)) ? [] : note.targets;
}

/** Whether a node and this store refuse each other's certificates, for another cause than a clock. */
export function isUntrusted({ talos }: MachineObservation): boolean {
  return !talos.known && talos.why === 'untrusted' && !talos.blamesClock;
}

function isEncryption({ target }: { readonly target: Target }): boolean {
  return target === 'etcd-encryption';
}

/** Says that a store is outdated in these secrets. */
export function outdatedText(targets: readonly Target[]): string {
  return `the bundle is out of date: the control planes use another ${targets.join(', ')}`;
}

/**
 * The step for an outdated store. It keeps its files, because its backups and retired keys exist nowhere else.
 * A secret that the store has never had can also be older than the store, so the step always warns of that first.
 */
export function importStep(targets: readonly Target[], directory: string | undefined): NextStep & { args: string[] } {
  const isLockedOut = directory === undefined || targets.includes('talos');
  const talosconfig = isLockedOut ? 'CURRENT_TALOSCONFIG' : join(directory, 'talosconfig');
  const how =
    directory === undefined
      ? 'If the cluster was rotated elsewhere, take the bundle from there. Otherwise import it from the nodes. Back up the bundle Secret, which may hold the only copy of a key, and then put the new secrets.yaml into it.'
      : 'If the cluster was rotated from another directory, use that one. Otherwise import it into a new one, and keep this one for its backups.';
  const args = ['cluster', 'import', '--dir', directory ? `${directory}-new` : 'NEW_DIRECTORY'];
  return { ...run(`${WENT_BACK} ${how}`, []), args: [...args, '--talosconfig', talosconfig] };
}

/** Why a command must not write, if the store is outdated. */
export async function outdatedForWrite(
  { store, view }: Pick<ClusterContext, 'store' | 'view'>,
  machines: readonly MachineObservation[],
  write: 'backup' | 'repair' | TalosOperation,
): Promise<{ readonly message: string; readonly advice: string } | undefined> {
  const { targets, isKeyAdded, claim } = await readOutdated(store, view.session, machines);
  const rotation = typeof write === 'string' ? undefined : write;
  // A backup and a rotation of the encryption key save the nodes' keys.
  const takesKeys = rotation ? targetsOfOperation(rotation).includes('etcd-encryption') : write === 'backup';
  if (targets.length === 0 || (isKeyAdded && takesKeys)) return undefined;
  if (rotation !== undefined && (await isStoppedByClaim(store, rotation, claim))) return undefined;
  const { description, args } = importStep(targets, store.directory);
  return { message: outdatedText(targets), advice: `${description} Run: ${commandLine(args)}` };
}

/** Whether the claim will stop a rotation at its start, with the name of the holder, even once the holder has stopped. */
async function isStoppedByClaim(
  store: ClusterStore,
  { spec }: TalosOperation,
  claim: Lease | undefined,
): Promise<boolean> {
  const claimant = await claimantOf(store, await ownerOf(store), undefined);
  const isAfterLeak = spec.rotation?.compromised === true;
  return claimRefusal(claim, { ...claimant, isAfterLeak }, Number.POSITIVE_INFINITY) !== undefined;
}

/** {@link outdatedForWrite} as a command's error. */
export async function outdatedRefusal(
  ...args: Parameters<typeof outdatedForWrite>
): Promise<OperationError | undefined> {
  const found = await outdatedForWrite(...args);
  return found && new OperationError('refused', found.message, `Nothing was changed. ${found.advice}`);
}
