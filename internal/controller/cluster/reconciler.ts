import { hash } from 'node:crypto';
import { awaitsOutcomes, failingWorkloads, openWorkloads } from '../../../api/v1alpha1/index.ts';
import {
  BUNDLE_EXPORTED_ANNOTATION,
  EXPORT_RECEIPTS_ANNOTATION,
  type TalosCluster,
} from '../../../api/v1alpha1/resources/index.ts';
import { openKubernetesStore } from '../../store/kubernetes/index.ts';
import type { ControllerContext, Reconciler } from '../context.ts';
import { clusterOf } from '../informer.ts';
import { isRunning } from '../operation/order.ts';
import { RECENT_MS, readingAge } from './demand.ts';
import { readingOnce } from './read-once.ts';
import { refresh } from './refresh.ts';
import { sharedSecretProblem } from './shared-secret.ts';

const NOT_READY_MS = 30_000;
/** Leaves time for the reading itself, which is slow while a node does not answer. */
const WANTED_MS = RECENT_MS / 2;

/**
 * Keeps the status of each TalosCluster and its TalosMachines current. It only reads from the nodes, so it needs no
 * Lease: the first replica whose timer fires does the work, and the others find a fresh status.
 */
export function clusterReconciler(context: ControllerContext): Reconciler {
  const { clusters, machines, operations, clock, resyncMs, demand } = context;
  return {
    name: 'cluster',
    concurrency: 4,
    watch(enqueue) {
      for (const informer of [clusters, machines, operations])
        informer.onChange((object) => enqueue(clusterOf(object)));
      demand.onWanted(enqueue);
    },
    async reconcile(name) {
      const cluster = clusters.get(name);
      if (cluster === undefined || cluster.metadata.deletionTimestamp !== undefined) return undefined;
      const { status } = cluster;
      const isUnsettled = isFailing(cluster) || operations.ofCluster(name).some(awaitsOutcomes);
      const intervalMs = Math.min(resyncMs, demand.isWanted(name) ? WANTED_MS : isUnsettled ? NOT_READY_MS : resyncMs);
      const leftMs = intervalMs - readingAge(status, clock.now());
      const inputs = inputsOf(context, cluster);
      if (status?.findings && status.observedInputs === inputs && leftMs > 0)
        return leftMs + Math.random() * intervalMs * 0.1;
      const reading = readingOnce(context, () => !operations.ofCluster(name).some(isRunning));
      const store = openKubernetesStore(reading.management, name);
      // If the cache is stale, its next event triggers another reconcile, so reading the nodes now would be wasted.
      const { metadata } = await store.readCluster();
      if (metadata.resourceVersion === cluster.metadata.resourceVersion) await refresh(reading, store, cluster, inputs);
      return intervalMs;
    },
  };
}

/**
 * Whether to refresh the cluster's status sooner: the cluster is not Ready, or at the last refresh its operation had a
 * node down or no process. No refresh is triggered when that node returns, or a replica takes the operation over.
 */
function isFailing({ status }: TalosCluster): boolean {
  const wasUnattended = status?.findings?.some(({ kind, operation }) => kind === 'Unfinished' && operation);
  const wasDown =
    status?.activeOperation !== undefined &&
    status.findings?.some(({ kind }) => kind === 'Unreadable' || kind === 'NotReady');
  return (
    wasUnattended ||
    wasDown ||
    status?.conditions.some((each) => each.type === 'Ready' && each.status === 'False') === true
  );
}

function inputsOf({ clusters, machines, operations }: ControllerContext, cluster: TalosCluster): string {
  const { metadata } = cluster;
  const addresses = machines
    .ofCluster(metadata)
    .flatMap(({ spec }) => (spec.address ? [`${spec.hostname}=${spec.address}`] : []));
  const stages = operations
    .ofCluster(metadata)
    .map((each) => [
      each.metadata.uid,
      each.status?.stage,
      isRunning(each),
      each.status?.reason === 'MachineUnknown',
      // Refresh when the reason of a blocked or refused operation changes, because the status lists it as a finding.
      each.status?.remedies && each.status.reason,
      each.status?.reason === 'AwaitingCredentials' && each.status.subject?.node,
      each.status?.keyRotation?.targetKey,
      failingWorkloads(each).length,
      openWorkloads(each).length,
      awaitsOutcomes(each),
    ])
    .map((parts) => JSON.stringify(parts));
  const parts = [
    metadata.generation,
    metadata.annotations?.[BUNDLE_EXPORTED_ANNOTATION],
    metadata.annotations?.[EXPORT_RECEIPTS_ANNOTATION],
    sharedSecretProblem(cluster, clusters.list()),
    addresses.sort(),
    stages.sort(),
  ];
  return hash('sha256', JSON.stringify(parts)).slice(0, 16);
}
