import { isAtLeast, type OperationStage, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import type { LeakedSecret } from '../../../api/v1alpha1/leaked-secrets.ts';
import {
  continuesLeak,
  describeLeaks,
  type HeldSecret,
  leakedAmong,
  leakedTargets,
  mergeLeaks,
} from '../../rotation/leaks.ts';
import type { MachineObservation } from '../../rotation/observation.ts';
import { readJoinRecord } from '../../store/join-record.ts';
import { readKeyRecord } from '../../store/key-record.ts';
import { addLeaks, readLeaks } from '../../store/leaked-secrets.ts';
import { readCurrentLayout } from '../../store/retired-keys.ts';
import type { Actor } from '../act/actor.ts';
import type { EngineStore, Ports } from '../ports.ts';
import type { Session } from '../session.ts';
import type { EffectResult } from '../track.ts';
import { messageOf } from '../unknown.ts';
import { writeClusterCopy } from './cluster-copy.ts';
import { knownLeaks, readyPlanes } from './exposure.ts';
import { LeakedSecretError } from './guard.ts';
import { secretsInBundle, secretsInLayout, secretsInReplacements, secretsOnNode } from './held.ts';

/**
 * Updates the list of leaked secrets before an operation enters a stage. A `compromised` rotation lists the old
 * secrets, and any rotation revokes the listed secrets of its targets once it switches to the new ones. Safe to repeat.
 *
 * @throws {LeakedSecretError} if the operation would start with a new secret that is on the list
 */
export async function rememberLeaks(actor: Actor, entering: OperationStage): Promise<EffectResult> {
  const { ports, session, observed } = actor;
  const { operation, machines } = observed.observation;
  const isCompromised = operation.spec.rotation?.compromised === true;
  const isStart = operation.status.stage === 'Pending';
  // Whoever has the old credentials can edit the cluster's copy while a rotation runs, so it counts only at the start.
  const known = isStart ? await knownLeaks(ports.store, session, machines) : await readLeaks(ports.store);
  if (known.length === 0 && !isCompromised) return {};

  const { fresh, oldKeys } = await readRecords(actor);
  const current = leakedAmong(known, secretsInBundle(observed.state.bundle));
  const reused = isStart ? leakedAmong(known, fresh).filter((entry) => !current.includes(entry)) : [];
  if (reused.length > 0)
    throw new LeakedSecretError(`a new secret of this rotation has leaked: ${describeLeaks(reused)}`);

  const isOld = ({ fingerprint }: HeldSecret): boolean => !fresh.some((each) => each.fingerprint === fingerprint);
  const added = isCompromised ? await leakedIn(actor, known, { oldKeys, isOld }) : [];
  const replaced = isAtLeast(entering, 'Issuing') ? targetsOfOperation(operation) : [];
  const listed = mergeLeaks(known, added).map((entry) =>
    replaced.includes(entry.target) && isOld(entry) ? { ...entry, revoked: true } : entry,
  );
  await addLeaks(ports.store, listed);
  return publish(actor, listed);
}

/** A repair must also work while Kubernetes is down, so a failure only goes to the audit log. The next stage tries again. */
async function publish({ session, observed }: Actor, leaked: readonly LeakedSecret[]): Promise<EffectResult> {
  const ready = readyPlanes(observed.observation.machines);
  try {
    if (ready.length > 0) await session.anyKube(ready, (client) => writeClusterCopy(client, leaked));
    return {};
  } catch (error) {
    return { found: `the cluster's copy of the list of leaked secrets was not updated: ${messageOf(error)}` };
  }
}

/** Revokes the listed join secrets that an aborted rotation has replaced, because those are never rolled back. */
export async function revokeReplacedJoinSecrets({ ports: { store }, observed }: Actor): Promise<void> {
  const known = await readLeaks(store);
  const record = known.length === 0 ? undefined : await readJoinRecord(store, observed.state.bundle);
  const old = leakedAmong(known, secretsInReplacements({ join: record?.old ?? {} }));
  await addLeaks(
    store,
    old.map((entry) => ({ ...entry, revoked: true })),
  );
}

/** The new secrets in the rotation records, and the encryption keys that the key rotation started from. */
async function readRecords({ ports, observed }: Actor): Promise<{ fresh: HeldSecret[]; oldKeys: HeldSecret[] }> {
  const { bundle, record } = observed.state;
  const keys = await readKeyRecord(ports.store, bundle);
  const join = await readJoinRecord(ports.store, bundle);
  return {
    fresh: secretsInReplacements({ ...record?.targets, ...keys?.keys, join: join?.new ?? {} }),
    oldKeys: secretsInLayout(keys?.encryption?.route[0] ?? []),
  };
}

async function leakedIn(
  { ports, session, observed }: Actor,
  known: readonly LeakedSecret[],
  { oldKeys, isOld }: { readonly oldKeys: readonly HeldSecret[]; readonly isOld: (secret: HeldSecret) => boolean },
): Promise<LeakedSecret[]> {
  const { operation, machines } = observed.observation;
  const { name } = operation.metadata;
  const { bundle, previous = bundle } = observed.state;
  const [old, replaced] = [secretsInBundle(previous).filter(isOld), targetsOfOperation(operation)];
  if (continuesLeak(known, old, { name, targets: replaced })) return [];
  const targets = leakedTargets(replaced);
  const readsNodes = operation.status.stage === 'Pending' && targets.includes('etcd-encryption');
  const keys = readsNodes ? await keysInUse(ports.store, session, machines) : [];
  const held = [...old, ...oldKeys, ...keys].filter(({ target }) => targets.includes(target));
  return entriesFor(held.filter(isOld), ports, name);
}

/** List entries for secrets that have just been declared as leaked. */
export function entriesFor(
  held: readonly HeldSecret[],
  { store, clock }: Pick<Ports, 'store' | 'clock'>,
  operation: string,
): LeakedSecret[] {
  const listedAt = new Date(clock.now()).toISOString();
  const isInside = store.isInside?.() === true;
  return held.map(({ target, fingerprint }) => ({
    ...{ target, fingerprint, operation, listedAt },
    ...(isInside && target === 'etcd-encryption' && { withRoot: true }),
  }));
}

/** The encryption keys of the patch and the control planes. The bundle holds only the newest. */
export async function keysInUse(
  store: EngineStore,
  session: Pick<Session, 'talos'>,
  machines: readonly MachineObservation[],
): Promise<HeldSecret[]> {
  const planes = machines.filter(({ role, talos }) => role === 'controlplane' && talos.known);
  const held = await Promise.all(planes.map((machine) => secretsOnNode(session, machine)));
  const stored = secretsInLayout(await readCurrentLayout(store, (await store.readState()).bundle));
  return [...stored, ...held.flat().filter(({ target }) => target === 'etcd-encryption')];
}
