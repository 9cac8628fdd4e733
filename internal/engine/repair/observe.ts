import {
  CA_TARGETS,
  type CaTarget,
  JOIN_TARGETS,
  type JoinTarget,
  KEY_TARGETS,
  type TalosOperation,
} from '../../../api/v1alpha1/index.ts';
import { caOf, joinSecretsOf, type SecretsBundle } from '../../../pkg/bundle/index.ts';
import { cipherFingerprint } from '../../../pkg/machineconfig/index.ts';
import { joinFingerprints } from '../../../pkg/pki/index.ts';
import { readLoadedJoinSecrets } from '../../../pkg/talos/index.ts';
import { isKnown } from '../../rotation/context.ts';
import { ciphersOf } from '../../rotation/keys/adopt.ts';
import { NO_NEEDS } from '../../rotation/observation.ts';
import type { RepairObservation } from '../../rotation/repair/model.ts';
import { type DocumentStore, readRepairRecord } from '../../store/index.ts';
import { readCurrentLayout, readReplacedKeys } from '../../store/retired-keys.ts';
import type { Identities } from '../identities.ts';
import { knownLeaks } from '../leaks/exposure.ts';
import { type Observed, type ObserveInput, observe } from '../observe/observe.ts';
import { secretDrift } from '../observe/secret-drift.ts';
import { replacedBy } from '../observe/standing.ts';
import { readUsedSecrets } from '../source/used.ts';
import { readingOf } from '../unknown.ts';
import { observeLeftovers } from './leftovers.ts';

/** The common observation, of a cluster that a stale config may have taken down. */
export async function observeNodes(given: ObserveInput): Promise<Observed> {
  const { ports, memory, operation } = given;
  const input = { ...given, identities: withRetired(given.identities, ports.retired ?? []) };
  const draining = operation.status.caRotation.etcdDraining;
  const scope = { needs: { ...NO_NEEDS, authentication: true, rebootRisks: true, draining } };
  const observed = await observe(input, scope);
  if (observed.machines.length > 0) return observed;
  // No API server answers. The endpoints stand in for the list of Nodes.
  const endpoints = await ports.store.endpoints();
  memory.machines = endpoints.map((address) => ({ name: address, address, role: 'controlplane', node: undefined }));
  return observe(input, scope);
}

/** Adds the revoked CAs, and how each node's other secrets differ from the bundle. */
export async function observeDrift(input: ObserveInput, base: Observed): Promise<Observed> {
  const { ports, session, operation } = input;
  const { store, retired = [] } = ports;
  const { observation, state } = base;
  const record = await readRepairRecord(store);
  const current = fingerprintsOf(state.bundle);
  const isOld = (ca: string): boolean => !Object.values(current).includes(ca);
  const operations = await store.listOperations();
  const replaced = [
    ...retired.flatMap((bundle) => Object.values(fingerprintsOf(bundle))).filter(isOld),
    ...[...replacedBy(operations).keys()].filter((ca) => isOld(ca) || isOutdated(ca, current, operations)),
  ];
  const revoked: RepairObservation['revoked'] = new Map([
    ...record.abandoned.filter(isOld).map((ca) => [ca, 'abandoned'] as const),
    ...replaced.map((ca) => [ca, 'retired'] as const),
  ]);

  const report = await secretDrift(store, session, observation.machines);
  const { rootCaBundle, ...leftovers } = await observeLeftovers(input, base, { report, operations });
  const [secrets, unread] = [report.drift, new Map(report.unread)];
  const expected = joinFingerprints(joinSecretsOf(state.bundle));
  const unloaded = new Map<string, JoinTarget[]>();
  const known = observation.machines.filter(isKnown);
  await Promise.all(
    known.map(async (node) => {
      const loaded = await readingOf(() => session.talos(node, readLoadedJoinSecrets));
      if (!loaded.known) return unread.set(node.name, loaded.message);
      const stale = JOIN_TARGETS.filter((target) => (loaded.value[target] ?? expected[target]) !== expected[target]);
      return unloaded.set(node.name, stale);
    }),
  );

  const planes = known.filter(({ role }) => role === 'controlplane');
  const isOnNoPlane = (target: JoinTarget): boolean =>
    planes.every(({ name }) => secrets.some((each) => each.machine === name && each.target === target));
  const needsHistory = operation.status.stage === 'Pending' && JOIN_TARGETS.some(isOnNoPlane);
  const hasStaleKeys = secrets.some(({ target }) => KEY_TARGETS.some((key) => key === target));
  const leaks = needsHistory || hasStaleKeys ? await knownLeaks(store, session, observation.machines) : [];
  const dead = leaks.filter((entry) => entry.revoked);
  const earlier = new Set(
    needsHistory ? [...(await readUsedSecrets(store, 'readable')), ...dead.map(({ fingerprint }) => fingerprint)] : [],
  );
  // Objects may need an encryption key that only a node has, so the list of leaks does not make one expendable.
  const signers = dead.filter(({ target }) => target === 'service-account').map(({ fingerprint }) => fingerprint);
  const expendableKeys = new Set(
    hasStaleKeys ? [...(await expendableKeysOf(store, state.bundle, operations)), ...signers] : [],
  );
  const repair = { record, revoked, current, secrets, expendableKeys, unloaded, unread, earlier, ...leftovers };
  const kubernetes = { ...observation.kubernetes, ...(rootCaBundle && { rootCaBundle }) };
  return { ...base, observation: { ...observation, kubernetes, repair } };
}

/**
 * Whether the bundle holds a CA for a target that has since replaced it. One certificate can serve two targets, and a
 * rotation to a source brings back the CA that its interim rotation replaced.
 */
function isOutdated(ca: string, current: Record<CaTarget, string>, operations: readonly TalosOperation[]): boolean {
  const changes = operations
    .filter(({ status }) => status.stage === 'Done')
    .toSorted((a, b) => a.metadata.creationTimestamp.localeCompare(b.metadata.creationTimestamp))
    .flatMap(({ status }) => status.caRotation.certificates)
    .filter((each) => current[each.name] === ca && (each.old === ca || each.new === ca));
  return changes.at(-1)?.old === ca;
}

async function expendableKeysOf(
  store: DocumentStore,
  bundle: SecretsBundle,
  operations: readonly TalosOperation[],
): Promise<string[]> {
  const ciphers = [...ciphersOf(await readCurrentLayout(store, bundle)), ...(await readReplacedKeys(store))];
  const signers = operations
    .filter(({ status }) => status.stage === 'Done')
    .flatMap(({ status }) => status.keyRotation?.serviceAccount?.old ?? []);
  return [...ciphers.map(cipherFingerprint), ...signers];
}

function withRetired(identities: Identities, retired: readonly SecretsBundle[]): Identities {
  return {
    ...identities,
    async talos(state) {
      const own = await identities.talos(state, false);
      // A retired CA may have expired.
      const older = await Promise.all(
        retired.map((bundle) => identities.talos({ ...state, bundle }, false).catch(() => [])),
      );
      const all = [...own, ...older.flat()];
      const trust = [...new Map(all.flatMap((each) => each.trust).map((ca) => [ca.fingerprint, ca])).values()];
      return all.map((identity) => ({ ...identity, trust }));
    },
  };
}

function fingerprintsOf(bundle: SecretsBundle): Record<CaTarget, string> {
  const entries = CA_TARGETS.map((target) => [target, caOf(bundle, target).certificate.fingerprint]);
  return Object.fromEntries(entries) as Record<CaTarget, string>;
}
