import { isAtLeast, type OperationStage, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import type { LeakedSecret } from '../../../api/v1alpha1/leaked-secrets.ts';
import { describeLeaks, type HeldSecret, leakedAmong, leakedTargets, mergeLeaks } from '../../rotation/leaks.ts';
import { readJoinRecord } from '../../store/join-record.ts';
import { readKeyRecord } from '../../store/key-record.ts';
import { addLeaks, readLeaks } from '../../store/leaked-secrets.ts';
import { readCurrentLayout } from '../../store/retired-keys.ts';
import type { Actor } from '../act/actor.ts';
import { LeakedSecretError } from './guard.ts';
import { secretsInBundle, secretsInConfig, secretsInLayout, secretsInReplacements } from './held.ts';

/**
 * Updates the list of leaked secrets before an operation enters a stage. A `compromised` rotation lists the old
 * secrets, and any rotation revokes the listed secrets of its targets once it switches to the new ones. Safe to repeat.
 *
 * @throws {LeakedSecretError} if the operation would start with a new secret that is on the list
 */
export async function rememberLeaks(actor: Actor, entering: OperationStage): Promise<void> {
  const { store } = actor.ports;
  const { operation } = actor.observed.observation;
  const isCompromised = operation.spec.rotation?.compromised === true;
  const known = await readLeaks(store);
  if (known.length === 0 && !isCompromised) return;

  const { fresh, oldKeys } = await readRecords(actor);
  const reused = operation.status.stage === 'Pending' ? leakedAmong(known, fresh) : [];
  if (reused.length > 0)
    throw new LeakedSecretError(`a new secret of this rotation has leaked: ${describeLeaks(reused)}`);

  const isOld = ({ fingerprint }: HeldSecret): boolean => !fresh.some((each) => each.fingerprint === fingerprint);
  const listed = mergeLeaks(known, isCompromised ? (await leakedNow(actor, oldKeys)).filter(isOld) : []);
  const replaced = isAtLeast(entering, 'Issuing') ? targetsOfOperation(operation) : [];
  await addLeaks(
    store,
    listed.map((entry) => (replaced.includes(entry.target) && isOld(entry) ? { ...entry, revoked: true } : entry)),
  );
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

async function leakedNow(actor: Actor, oldKeys: readonly HeldSecret[]): Promise<LeakedSecret[]> {
  const { ports, observed } = actor;
  const { operation } = observed.observation;
  const { bundle, previous = bundle } = observed.state;
  const targets = leakedTargets(targetsOfOperation(operation));
  const readsNodes = operation.status.stage === 'Pending' && targets.includes('etcd-encryption');
  const held = [
    ...secretsInBundle(previous),
    ...oldKeys,
    ...(readsNodes
      ? [...secretsInLayout(await readCurrentLayout(ports.store, previous)), ...(await nodeKeys(actor))]
      : []),
  ];
  const listedAt = new Date(ports.clock.now()).toISOString();
  return held
    .filter(({ target }) => targets.includes(target))
    .map(({ target, fingerprint }) => ({ target, fingerprint, operation: operation.metadata.name, listedAt }));
}

/** A control plane may hold encryption keys that the bundle lacks, such as the pending revision of a pair. */
async function nodeKeys({ session, observed }: Actor): Promise<HeldSecret[]> {
  const planes = observed.observation.machines.filter(({ role, talos }) => role === 'controlplane' && talos.known);
  const held = await Promise.all(
    planes.map(async (machine) => {
      const { config } = await session.talos(machine, (client) => client.configuration('active'));
      return secretsInConfig(config.expose(), `the config of ${machine.name}`);
    }),
  );
  return held.flat().filter(({ target }) => target === 'etcd-encryption');
}
