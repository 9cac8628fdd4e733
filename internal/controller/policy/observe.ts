import { hash } from 'node:crypto';
import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import {
  type OperationResource,
  type RotationPolicy,
  TALOS_OPERATION,
  type TalosCluster,
} from '../../../api/v1alpha1/resources/index.ts';
import { encryptionKey } from '../../engine/leaks/held.ts';
import { createLimiter } from '../../engine/reach/limit.ts';
import { type ClusterContext, createClusterView } from '../../operations/cluster-view.ts';
import { OperationError } from '../../operations/error.ts';
import { readPairObjects } from '../../operations/policy/pair-objects.ts';
import {
  mayStart,
  type ObservedCluster,
  type PolicyObservation,
  policyProblems,
  startableKinds,
  type Yielded,
  yieldedBy,
} from '../../policy/index.ts';
import { blocksNothing, isLeakResponse } from '../../rotation/queue.ts';
import { readCompletion } from '../../store/cluster-history.ts';
import { objectsOf, openKubernetesStore } from '../../store/kubernetes/index.ts';
import { parseUnlessRejected } from '../../store/kubernetes/operations.ts';
import { selectsCluster } from '../../store/kubernetes/policies.ts';
import { readLeaks } from '../../store/leaked-secrets.ts';
import { keyOf } from '../queue.ts';
import type { PolicyContext } from './context.ts';
import { mayReboot, readErasures } from './erasures.ts';
import { compareKmsKey, compareSettings, detectSide, type LiveFacts, liveLayout } from './live.ts';
import { deriveFor, type PolicyKeys, readMaterial, settingsDigest } from './material.ts';
import { exportProblem, generatesKey, isOwnCluster } from './own-cluster.ts';

/** The observed state of a policy, plus its key material, which is needed only to carry out actions. */
export interface ObservedPolicy extends PolicyObservation {
  readonly material: PolicyKeys;
}

type Inputs = Omit<ObservedPolicy, 'now' | 'clusters'>;

const CLUSTERS_AT_ONCE = 8;

export async function observePolicy(context: PolicyContext, policy: RotationPolicy): Promise<ObservedPolicy> {
  const inputs = await readInputs(context, policy);
  const selected = context.clusters.list().filter((cluster) => selectsCluster(policy, cluster));
  const names = [
    ...new Set([...(policy.spec.clusters.names ?? []), ...selected.map(({ metadata }) => metadata.name)]),
  ].sort();
  const clusters: ObservedCluster[] = [];
  while (names.length > 0) {
    clusters.push(
      ...(await Promise.all(names.splice(0, CLUSTERS_AT_ONCE).map((name) => observeCluster(context, inputs, name)))),
    );
  }
  return withErasures(context, { ...inputs, clusters, now: context.clock.now() });
}

/** Adds what the reboots of the rotations that are due would erase. That lists pods' files, so it waits until then. */
async function withErasures(context: PolicyContext, observed: ObservedPolicy): Promise<ObservedPolicy> {
  const { metadata, spec } = observed.policy;
  if (spec.suspend || policyProblems(observed).length > 0) return observed;
  const startable = startableKinds(observed);
  const inTurn = createLimiter(CLUSTERS_AT_ONCE);
  const clusters = observed.clusters.map(async (each): Promise<ObservedCluster> => {
    const kinds = (startable.get(each.name) ?? []).filter((kind) => mayReboot(spec, each.yielded, kind));
    const cluster = context.clusters.get({ namespace: metadata.namespace, name: each.name });
    const isBusy = each.operations.some(({ status }) => status.phase !== 'Completed');
    if (kinds.length === 0 || cluster === undefined || each.unavailable || isBusy) return each;
    if (!mayStart(each.status, true)) return each;
    const topic = `erasures ${metadata.uid} ${metadata.generation} ${kinds}`;
    const facts = await inTurn(() =>
      askOnce(context, cluster, topic, (live) => readErasures(live, spec, each.yielded, kinds)),
    );
    return { ...each, ...facts };
  });
  return { ...observed, clusters: await Promise.all(clusters) };
}

async function readInputs({ client }: PolicyContext, policy: RotationPolicy): Promise<Inputs> {
  const spec = policy.spec.etcdEncryption;
  const none = { policy, seeds: [], reports: [] };
  try {
    const material = await readMaterial(client, policy);
    const inputs = { ...none, material, settings: spec && settingsDigest(spec, material) };
    if (spec?.deterministic === undefined) return inputs;
    const { seeds, reports } = await readPairObjects(client, policy.metadata);
    const observed = seeds.map((bundle) => {
      const { checkValue, secret } = deriveFor(policy, material, bundle);
      const settings = settingsDigest({ ...spec, provider: bundle.provider, resources: bundle.resources }, material);
      return { bundle, checkValue, settings, keyFingerprint: encryptionKey(secret).fingerprint };
    });
    return { ...inputs, seeds: observed, reports };
  } catch (error) {
    if (error instanceof OperationError) return { ...none, material: {}, problem: error.message };
    throw error;
  }
}

function yieldedOn({ policies }: PolicyContext, policy: RotationPolicy, cluster: TalosCluster): Yielded {
  return yieldedBy(
    policy,
    policies.list().filter((other) => selectsCluster(other, cluster)),
  );
}

async function observeCluster(context: PolicyContext, inputs: Inputs, name: string): Promise<ObservedCluster> {
  const { policy } = inputs;
  const cluster = context.clusters.get({ namespace: policy.metadata.namespace, name });
  const operations = await operationsOf(context, policy, name);
  const tag = hash('sha256', `${policy.metadata.uid}/${name}`).slice(0, 8);
  const isRunUnverified = await lacksEvidence(context, policy, name, operations);
  const known = { name, tag, operations, isRunUnverified, status: cluster?.status };
  if (cluster === undefined || cluster.metadata.deletionTimestamp !== undefined) {
    return { ...known, isMissing: true, unavailable: `TalosCluster ${name} does not exist or is being deleted` };
  }
  const isPair = policy.spec.etcdEncryption?.deterministic !== undefined;
  const yielded = yieldedOn(context, policy, cluster);
  return {
    ...known,
    ...(isPair && { leaked: await readLeaks(openKubernetesStore(context.management, cluster.metadata)) }),
    yielded,
    ...(yielded['etcd-encryption'] === undefined && (await exportFacts(context, policy, cluster))),
    ...(await liveFacts(context, inputs, cluster, operations)),
  };
}

/** Whether an export would let the policy rotate the encryption key of the controller's own cluster. */
export async function exportFacts(
  context: PolicyContext,
  policy: RotationPolicy,
  cluster: TalosCluster,
): Promise<LiveFacts> {
  if (!generatesKey(policy) || !(await isOwnCluster(context, cluster))) return {};
  const others = context.policies.list().filter(({ metadata }) => metadata.uid !== policy.metadata.uid);
  const isExported = [policy, ...others].some((each) => each.spec.export && selectsCluster(each, cluster));
  const failure = context.exportFailures.get(keyOf(cluster.metadata));
  const missing = isExported
    ? failure && `its export fails: ${failure.slice(0, 300)}`
    : 'no export would open later etcd snapshots. Set spec.export.recipients';
  const topic = `export ${policy.metadata.uid} ${policy.metadata.generation} ${missing}`;
  return askOnce(context, cluster, topic, async ({ view }) => ({
    exportProblem: exportProblem(policy, await liveLayout(view), missing),
  }));
}

async function lacksEvidence(
  { management }: PolicyContext,
  { metadata: { namespace }, status }: RotationPolicy,
  name: string,
  operations: readonly TalosOperation[],
): Promise<boolean> {
  const run = status?.clusters.find((each) => each.name === name)?.current;
  if (run?.state !== 'Committed' || operations.some(({ metadata }) => metadata.name === run.operation)) return false;
  const completion = await readCompletion(openKubernetesStore(management, { namespace, name }), run.operation);
  return completion === undefined || Date.parse(completion.completedAt) < Date.parse(run.startedAt);
}

/** Reads the current operation from the API server, because a stale cache could make it appear deleted. */
async function operationsOf(
  context: PolicyContext,
  { metadata: { namespace }, status }: RotationPolicy,
  name: string,
): Promise<TalosOperation[]> {
  const current = status?.clusters.find((each) => each.name === name)?.current?.operation;
  const fresh =
    current && (await objectsOf<OperationResource>(context.client, TALOS_OPERATION, namespace).get(current));
  // Leave out operations that cannot start, so that the policy does not wait for them. The exception is a leak response
  // that may start soon.
  const cached = context.operations
    .ofCluster({ namespace, name })
    .filter(
      (each) =>
        each.metadata.name !== current &&
        (!blocksNothing(each) || (isLeakResponse(each) && each.status?.phase === 'Paused')),
    );
  return [...cached, ...(fresh ? [fresh] : [])].flatMap((resource) => {
    return context.parsed.getOrInsertComputed(resource, () => parseUnlessRejected(resource));
  });
}

/**
 * Reads what a policy needs from the live cluster. A pair's Active/Standby role is read on every call, and everything
 * else once for each new status of the TalosCluster.
 */
async function liveFacts(
  context: PolicyContext,
  { policy, material, settings }: Inputs,
  cluster: TalosCluster,
  operations: readonly TalosOperation[],
): Promise<LiveFacts> {
  const spec = policy.spec.etcdEncryption;
  const { name } = cluster.metadata;
  if (spec === undefined || settings === undefined) return {};
  const { deterministic } = spec;
  if (deterministic !== undefined) return ask(context, cluster, (live) => detectSide(live, name, deterministic));

  if (!mayStart(cluster.status) || operations.some(({ status }) => status.phase !== 'Completed')) return {};
  if (policy.status?.clusters.find((each) => each.name === name)?.settings === undefined) {
    return askOnce(context, cluster, settings, (live) => compareSettings(live, spec, material));
  }
  const [last] = operations
    .filter(({ status }) => status.keyRotation?.targets.includes('etcd-encryption'))
    .sort((a, b) => Date.parse(b.status.completedAt ?? '') - Date.parse(a.status.completedAt ?? ''));
  const { activeKey, kmsKeyID } = last?.status.keyRotation ?? {};
  if (activeKey?.provider !== 'kms' || !kmsKeyID) return {};
  return askOnce(context, cluster, `${last?.metadata.uid}`, (live) => compareKmsKey(live, activeKey.name, kmsKeyID));
}

type Question = (cluster: ClusterContext) => Promise<LiveFacts>;

async function askOnce(
  context: PolicyContext,
  cluster: TalosCluster,
  topic: string,
  question: Question,
): Promise<LiveFacts> {
  const known = context.answers.get(cluster) ?? new Map<string, LiveFacts>();
  const facts = known.get(topic) ?? (await ask(context, cluster, question));
  context.answers.set(cluster, known.set(topic, facts));
  return facts;
}

async function ask(
  { management, connections, clock }: PolicyContext,
  cluster: TalosCluster,
  question: Question,
): Promise<LiveFacts> {
  const store = openKubernetesStore(management, cluster.metadata);
  using view = createClusterView({ store, connections, clock });
  try {
    return await question({ store, view, clock });
  } catch (error) {
    return { unavailable: (error as Error).message.slice(0, 300) };
  }
}
