import { hash } from 'node:crypto';
import { CA_TARGETS } from '../../../api/v1alpha1/index.ts';
import {
  BUNDLE_EXPORTED_ANNOTATION,
  stampConditions,
  TALOS_CLUSTER,
  type TalosCluster,
  type TalosClusterStatus,
} from '../../../api/v1alpha1/resources/index.ts';
import { isKubeError } from '../../../pkg/kube/index.ts';
import { createClusterView } from '../../operations/cluster-view.ts';
import { draftOperation } from '../../operations/operations.ts';
import { type KubernetesStore, objectsOf, openKubernetesStore, parseOperation } from '../../store/kubernetes/index.ts';
import { isBundleProblem } from '../bundle-problem.ts';
import { rotating, type Verdict, verdict } from '../conditions.ts';
import type { ControllerContext, Reconciler } from '../context.ts';
import { clusterOf } from '../informer.ts';
import { syncMachines } from '../machine/sync.ts';
import { isRunning, isSetAside } from '../operation/order.ts';
import { backupVerdict, certificatesOf, driftVerdict, expiryVerdict, type Nodes, readyVerdict } from './status.ts';

const NOT_READY_MS = 30_000;

/**
 * Keeps the status of each TalosCluster and its TalosMachines current. It only reads from the nodes, so it needs no
 * Lease: the first replica whose timer fires does the work, and the others find a fresh status.
 */
export function clusterReconciler(context: ControllerContext): Reconciler {
  const { clusters, machines, operations, clock, resyncMs } = context;
  return {
    name: 'cluster',
    concurrency: 4,
    watch(enqueue) {
      for (const informer of [clusters, machines, operations])
        informer.onChange((object) => enqueue(clusterOf(object)));
    },
    async reconcile(name) {
      const cluster = clusters.get(name);
      if (cluster === undefined || cluster.metadata.deletionTimestamp !== undefined) return undefined;
      const { status } = cluster;
      const isFailing = status?.conditions.some((each) => each.type === 'Ready' && each.status === 'False');
      const intervalMs = isFailing ? Math.min(NOT_READY_MS, resyncMs) : resyncMs;
      const leftMs = intervalMs - Math.abs(clock.now() - Date.parse(status?.observedAt ?? ''));
      const inputs = inputsOf(context, cluster);
      if (status?.observedInputs === inputs && leftMs > 0) return leftMs + Math.random() * intervalMs * 0.1;
      const store = openKubernetesStore(context.management, name);
      // If the cache is behind, its next event brings us back. Reading the nodes now would be wasted.
      const { metadata } = await store.readCluster();
      if (metadata.resourceVersion === cluster.metadata.resourceVersion) await refresh(context, store, cluster, inputs);
      return intervalMs;
    },
  };
}

function inputsOf({ machines, operations }: ControllerContext, { metadata }: TalosCluster): string {
  const addresses = machines
    .ofCluster(metadata)
    .flatMap(({ spec }) => (spec.address ? [`${spec.hostname}=${spec.address}`] : []));
  const stages = operations
    .ofCluster(metadata)
    .map((each) => `${each.metadata.uid} ${each.status?.stage} ${isRunning(each)}`);
  const parts = [
    metadata.generation,
    metadata.annotations?.[BUNDLE_EXPORTED_ANNOTATION],
    addresses.sort(),
    stages.sort(),
  ];
  return hash('sha256', JSON.stringify(parts)).slice(0, 16);
}

async function refresh(
  context: ControllerContext,
  store: KubernetesStore,
  cluster: TalosCluster,
  observedInputs: string,
): Promise<void> {
  const { metadata, status: before } = cluster;
  const started = context.operations.ofCluster(metadata).filter(isRunning);
  const running = started.find((each) => !isSetAside(each)) ?? started[0];
  const inProgress = running && running.status?.stage !== 'Pending' ? rotating(parseOperation(running)) : undefined;
  const { certificates, bundleFingerprint, problem } = await readBundle(store, before);
  const nodes = problem ? { machines: [], machinesIncomplete: problem.message } : await readNodes(context, store);
  const notReady = await syncMachines(context, cluster, nodes, inProgress);
  const backupFingerprint =
    metadata.annotations?.[BUNDLE_EXPORTED_ANNOTATION] ?? before?.backupFingerprint ?? bundleFingerprint;
  const now = context.clock.now();
  const conditions = [
    { type: 'Ready', ...(problem ?? inProgress ?? readyVerdict(nodes, notReady)) },
    { type: 'Drifted', ...(inProgress ?? driftVerdict(nodes)) },
    { type: 'CertificatesExpiring', ...expiryVerdict(certificates, now) },
    { type: 'BundleBackupStale', ...backupVerdict(metadata.name, bundleFingerprint, backupFingerprint) },
  ];
  const status: TalosClusterStatus = {
    ...{ observedInputs, certificates, bundleFingerprint, backupFingerprint },
    observedGeneration: metadata.generation,
    observedAt: new Date(now).toISOString(),
    nextExpiry: certificates.map(({ notAfter }) => notAfter).sort()[0],
    machines: nodes.machines.length || before?.machines,
    activeOperation: running?.metadata.name,
    conditions: stampConditions(before?.conditions, conditions, now),
  };
  await objectsOf(context.client, TALOS_CLUSTER, metadata.namespace).replaceStatus(cluster, status);
  for (const { type, status: value, reason, message } of conditions) {
    const isNew = !before?.conditions.some((each) => each.type === type && each.reason === reason);
    if (isNew && value === (type === 'Ready' ? 'False' : 'True'))
      context.events.record(cluster, { type: 'Warning', reason, note: message });
  }
}

/** Without a readable bundle, the last known certificates stay, so that expiry alerts keep working. */
async function readBundle(
  store: KubernetesStore,
  before: TalosClusterStatus | undefined,
): Promise<Pick<TalosClusterStatus, 'certificates' | 'bundleFingerprint'> & { problem?: Verdict }> {
  try {
    const { bundle } = await store.readState();
    await store.checkNotReverted();
    return { certificates: certificatesOf(bundle), bundleFingerprint: await store.backupFingerprint(bundle) };
  } catch (error) {
    if (!isBundleProblem(error) && !isKubeError(error, 'forbidden')) throw error;
    const problem = verdict('False', 'BundleUnavailable', error.message);
    return { certificates: before?.certificates ?? [], bundleFingerprint: before?.bundleFingerprint, problem };
  }
}

async function readNodes({ connections, clock }: ControllerContext, store: KubernetesStore): Promise<Nodes> {
  using view = createClusterView({ store, connections, clock });
  const draft = draftOperation(
    {
      type: 'CARotation',
      caRotation: { targets: [...CA_TARGETS] },
      paused: false,
      restartWorkloads: 'Never',
      previousBundle: 'Archive',
    },
    clock.now(),
  );
  try {
    // In the stage Done, an observation reads the nodes and no pods or namespaces.
    return await view.observe({ ...draft, status: { ...draft.status, stage: 'Done' } });
  } catch (error) {
    if (isKubeError(error)) throw error;
    // For example, no client certificate can be issued from an expired CA.
    return { machines: [], machinesIncomplete: error instanceof Error ? error.message : String(error) };
  }
}
