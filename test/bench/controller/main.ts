// Measures the built controller on a real API server. Linux only. Method: docs/development/benchmarks.md.
import 'reflect-metadata';
import { fork } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { TALOS_OPERATION } from '../../../api/v1alpha1/resources/index.ts';
import {
  listClusters,
  objectsOf,
  openKubernetesStore,
  registerCluster,
} from '../../../internal/store/kubernetes/index.ts';
import { type ManagementCluster, startManagementCluster } from '../../real/controller/management.ts';
import { type Replica, startReplica } from '../../real/controller/replica.ts';
import { usageOf } from '../process-usage.ts';
import type { ServedLab } from './labs.ts';

const LABS_PER_PROCESS = 200;
const { values } = parseArgs({
  options: {
    clusters: { type: 'string', default: '0,10,100,1000' },
    nodes: { type: 'string', default: '3+1' },
    // One resync period and its jitter, so that every cluster is read in the window.
    'idle-seconds': { type: 'string', default: '330' },
  },
});
let networks = 0;

async function addClusters(
  server: ManagementCluster,
  namespace: string,
  count: number,
  stack: DisposableStack,
): Promise<void> {
  for (let first = 0; first < count; first += LABS_PER_PROCESS) {
    const args = [server.plane.directory, `127.${100 + networks++}`, `${Math.min(LABS_PER_PROCESS, count - first)}`];
    const child = fork(join(import.meta.dirname, 'labs.ts'), [...args, ...values.nodes.split('+')]);
    stack.defer(() => child.kill('SIGKILL'));
    const labs = await new Promise<ServedLab[]>((resolve, reject) => {
      child.once('message', resolve).once('exit', () => reject(new Error('the labs did not start')));
    });
    for (const [index, { directory, endpoints }] of labs.entries()) {
      const bundle = readFileSync(join(directory, 'secrets.yaml'));
      await registerCluster(server.client, { namespace, name: `c${first + index}`, endpoints, bundle });
    }
  }
}

async function secondsUntil(isReached: () => Promise<boolean>, intervalMs = 250): Promise<number> {
  const start = performance.now();
  while (!(await isReached())) await sleep(intervalMs);
  return Math.round((performance.now() - start) / 100) / 10;
}

/** Measures the time from a SIGKILL of the leader until the standby replica has acted on a changed spec. */
async function takeoverSeconds(server: ManagementCluster, namespace: string, holder: Replica): Promise<number> {
  const store = openKubernetesStore(server, { namespace, name: 'c0' });
  const operations = objectsOf(server.client, TALOS_OPERATION, namespace);
  const isPaused = async (): Promise<boolean> =>
    (await store.readOperation('rotate'))?.status.reason === 'PausedByUser';
  await operations.create('rotate', { spec: { clusterRef: { name: 'c0' }, type: 'ca-rotation', paused: true } });
  await secondsUntil(isPaused);
  await using _standby = await startReplica(server.kubeconfig, ['-n', namespace]);
  holder.child.kill('SIGKILL');
  await operations.patch('rotate', { spec: { paused: false } });
  return await secondsUntil(async () => !(await isPaused()));
}

async function measure(server: ManagementCluster, clusters: number): Promise<object> {
  using labs = new DisposableStack();
  const namespace = await server.newNamespace();
  await addClusters(server, namespace, clusters, labs);
  await using replica = await startReplica(server.kubeconfig, ['-n', namespace]);
  const statuses = async () => (await listClusters(server.client, namespace)).map(({ status }) => status);
  const firstPassSeconds = await secondsUntil(
    async () => !(await statuses()).includes(undefined),
    1_000 + clusters * 10,
  );
  const before = usageOf(replica);
  const idleSince = new Date().toISOString();
  const idleSeconds = Number(values['idle-seconds']);
  await sleep(idleSeconds * 1_000);
  const { cpuSeconds, peakMB } = usageOf(replica);
  const after = await statuses();
  return {
    clusters,
    ready: after.filter((status) => status?.conditions.some(({ reason }) => reason === 'Healthy')).length,
    readWhileIdle: after.filter((status) => status && status.observedAt > idleSince).length,
    firstPassSeconds,
    firstPassCpuSeconds: before.cpuSeconds,
    idleCores: Number(((cpuSeconds - before.cpuSeconds) / idleSeconds).toFixed(3)),
    peakMB,
    hostLoad: loadavg()[1],
    takeoverSeconds: clusters === 0 ? undefined : await takeoverSeconds(server, namespace, replica),
  };
}

await using server = await startManagementCluster();
for (const clusters of values.clusters.split(',')) console.log(JSON.stringify(await measure(server, Number(clusters))));
