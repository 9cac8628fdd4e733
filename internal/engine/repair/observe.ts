import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import {
  CA_TARGETS,
  type CaTarget,
  isCaTarget,
  JOIN_TARGETS,
  type JoinTarget,
  KEY_TARGETS,
  TARGETS,
  type Target,
} from '../../../api/v1alpha1/index.ts';
import { caOf, joinSecretsOf, type SecretsBundle } from '../../../pkg/bundle/index.ts';
import { cipherFingerprint } from '../../../pkg/machineconfig/index.ts';
import { joinFingerprints } from '../../../pkg/pki/index.ts';
import { readLoadedJoinSecrets } from '../../../pkg/talos/index.ts';
import { isKnown } from '../../rotation/context.ts';
import { abandonedValues, replacementOf, valuesBehind } from '../../rotation/history/order.ts';
import { ciphersOf } from '../../rotation/keys/adopt.ts';
import { NO_NEEDS } from '../../rotation/observation.ts';
import type { RepairObservation } from '../../rotation/repair/model.ts';
import { readChanges, readValues } from '../../store/changes.ts';
import { type DocumentStore, readRepairRecord } from '../../store/index.ts';
import { readCurrentLayout, readReplacedKeys } from '../../store/retired-keys.ts';
import { outlivedCa } from '../expired-cas.ts';
import type { Identities } from '../identities.ts';
import { standIns } from '../machines.ts';
import { type Observed, type ObserveInput, observe } from '../observe/observe.ts';
import { secretDrift } from '../observe/secret-drift.ts';
import type { EngineStore } from '../ports.ts';
import { readingOf } from '../unknown.ts';
import { observeLeftovers } from './leftovers.ts';

/** Observes the nodes for a repair. It works even if a stale config has taken the Kubernetes API down. */
export async function observeNodes(given: ObserveInput): Promise<Observed> {
  const { ports, memory, operation } = given;
  const input = { ...given, identities: withRetired(given.identities, ports.retired ?? []) };
  const draining = operation.status.caRotation.etcdDraining;
  const scope = { needs: { ...NO_NEEDS, authentication: true, rebootRisks: true, draining } };
  const observed = await observe(input, scope);
  if (observed.machines.length > 0) return observed;
  // No API server answers. The endpoints stand in for the list of Nodes.
  const endpoints = input.endpoints ?? (await ports.store.endpoints());
  memory.machines = standIns(endpoints);
  return observe(input, scope);
}

/** Adds the revoked CAs, and how each node's other secrets differ from the bundle. */
export async function observeDrift(input: ObserveInput, base: Observed): Promise<Observed> {
  const { ports, session } = input;
  const { store, retired = [] } = ports;
  const { observation, state } = base;
  const record = await readRepairRecord(store);
  const current = fingerprintsOf(state.bundle);
  const operations = await store.listOperations();
  const report = await secretDrift(store, session, observation.machines);
  const interrupted = await namesOfInterrupted(store, operations);
  // If this repair interrupts a rotation, do not report that rotation's changes as leftovers or as secrets not yet
  // loaded.
  const isRotating = interrupted.length > 0;
  const { rootCaBundle, ...leftovers } = isRotating ? {} : await observeLeftovers(input, base, { report, operations });
  const [secrets, unread] = [report.drift, new Map(report.unread)];
  const expected = joinFingerprints(joinSecretsOf(state.bundle));
  const unloaded = new Map<string, JoinTarget[]>();
  const known = observation.machines.filter(isKnown);
  await Promise.all(
    known.map(async (node) => {
      const loaded = await readingOf(() => session.talos(node, readLoadedJoinSecrets));
      if (!loaded.known) return unread.set(node.name, loaded.message);
      const stale = JOIN_TARGETS.filter((target) => (loaded.value[target] ?? expected[target]) !== expected[target]);
      return unloaded.set(node.name, isRotating ? [] : stale);
    }),
  );

  const hasForeignCa = known.some(({ talos }) => CA_TARGETS.some((ca) => talos.value.standing[ca].stage === 'Foreign'));
  const differs = secrets.length > 0 || hasForeignCa || [...report.acceptedSigners.values()].flat().length > 0;
  const history = await readChanges(store, differs ? undefined : 'without-archive');
  const values = await readValues(store, state.bundle);
  const retiredOf = (target: Target): string[] => valuesBehind(history, target, values[target] ?? '');
  const old = (cas: Iterable<string>): string[] => [...cas].filter((ca) => !Object.values(current).includes(ca));
  const archived = retired.flatMap((bundle) => Object.values(fingerprintsOf(bundle)));
  const revoked: RepairObservation['revoked'] = new Map([
    ...old(abandonedValues(history.filter(({ target }) => isCaTarget(target)))).map((ca) => [ca, 'abandoned'] as const),
    ...old([...archived, ...CA_TARGETS.flatMap(retiredOf)]).map((ca) => [ca, 'retired'] as const),
  ]);
  const replaced = TARGETS.filter((target) => replacementOf(history, target, values[target] ?? '') !== undefined);

  const earlier = new Set([...KEY_TARGETS, ...JOIN_TARGETS].flatMap(retiredOf));
  const abandoned = abandonedValues(history);
  const isOldSigner = (key: string): boolean =>
    key !== values['service-account'] && (earlier.has(key) || abandoned.has(key));
  const oldSigners = new Map([...report.acceptedSigners].map(([name, keys]) => [name, keys.filter(isOldSigner)]));
  const hasStaleKey = secrets.some(({ target }) => target === 'etcd-encryption');
  const expendableKeys = new Set(hasStaleKey ? await storedKeysOf(store, state.bundle) : []);
  const repair = {
    record,
    revoked,
    replaced,
    current,
    secrets,
    oldSigners,
    expendableKeys,
    unloaded,
    unread,
    earlier,
    ...leftovers,
  };
  const kubernetes = { ...observation.kubernetes, ...(rootCaBundle && { rootCaBundle }) };
  const otherOperations = observation.store.otherOperations.filter((name) => !interrupted.includes(name));
  return {
    ...base,
    observation: { ...observation, store: { ...observation.store, otherOperations }, kubernetes, repair },
  };
}

/** The names of the rotations that are waiting for a repair to replace an expired CA on the nodes. */
async function namesOfInterrupted(store: EngineStore, operations: readonly TalosOperation[]): Promise<string[]> {
  const begun = operations.filter(({ status }) => status.stage !== 'Pending');
  const found = await Promise.all(
    begun.map(async (each) => ((await outlivedCa(store, each)) ? each.metadata.name : [])),
  );
  return found.flat();
}

async function storedKeysOf(store: DocumentStore, bundle: SecretsBundle): Promise<string[]> {
  return [...ciphersOf(await readCurrentLayout(store, bundle)), ...(await readReplacedKeys(store))].map(
    cipherFingerprint,
  );
}

function withRetired(identities: Identities, retired: readonly SecretsBundle[]): Identities {
  return {
    ...identities,
    async talos(state) {
      const own = await identities.talos(state, false);
      // Also issue client certificates from the retired Talos CAs. Ignore failures, because such a CA may have expired.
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
