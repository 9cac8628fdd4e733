// Usage: node test/bench/policy/main.ts [CLUSTERS] [MAX_PARALLEL]. Linux only. See docs/development/benchmarks.md.
import 'reflect-metadata';
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  type OperationResource,
  type PolicyClusterStatus,
  ROTATION_POLICY,
  type RotationPolicy,
  TALOS_OPERATION,
} from '../../../api/v1alpha1/resources/index.ts';
import { startInformer } from '../../../internal/controller/informer.ts';
import { startLab } from '../../../internal/lab/index.ts';
import { objectsOf, registerCluster } from '../../../internal/store/kubernetes/index.ts';
import { createSilentLogger } from '../../../internal/telemetry/index.ts';
import { createSystemClock } from '../../../pkg/clock/index.ts';
import { startManagementCluster } from '../../real/controller/management.ts';
import { startReplica } from '../../real/controller/replica.ts';
import { usageOf } from '../process-usage.ts';

const [count = 100, maxParallel = 10] = process.argv.slice(2).map(Number);
await using stack = new AsyncDisposableStack();
const server = stack.use(await startManagementCluster());
const { client } = server;
const namespace = await server.newNamespace();

// Talos 1.13 cannot rotate keys, so the operation of the first canary blocks.
const names = Array.from({ length: count }, (_, index) => `c${index}`);
for (const name of ['outdated', ...names]) {
  const directory = join(server.plane.directory, name);
  const talosVersion = name === 'outdated' ? '1.13.0' : '1.14.1';
  const lab = await startLab({
    directory,
    network: '127.120',
    controlPlanes: 1,
    workers: 0,
    talosVersion,
    bootSeconds: 0.5,
  });
  stack.defer(() => lab.close());
  const endpoints = lab.world.planes().map(({ address }) => address);
  await registerCluster(client, { namespace, name, endpoints, bundle: readFileSync(join(directory, 'secrets.yaml')) });
}

const replica = stack.use(await startReplica(server.kubeconfig, ['-n', namespace]));
const { signal } = stack.adopt(new AbortController(), (watching) => watching.abort());
const operations = startInformer<OperationResource>(TALOS_OPERATION, {
  client,
  namespaces: [namespace],
  signal,
  clock: createSystemClock(),
  log: createSilentLogger(),
});
let mostParallel = 0;
operations.onChange(() => {
  const running = operations
    .list()
    .filter(({ spec, status }) => names.includes(spec.clusterRef.name) && status?.phase !== 'Completed');
  mostParallel = Math.max(mostParallel, running.length);
});
const policies = objectsOf<RotationPolicy>(client, ROTATION_POLICY, namespace);

/** Waits until `count` clusters are in a state, and prints the controller's totals so far. */
async function phase(name: string, isThere: (cluster: PolicyClusterStatus) => boolean): Promise<void> {
  const start = performance.now();
  for (let reached = 0; reached < count; await sleep(2_000)) {
    const now = (await policies.get('fleet'))?.status?.clusters.filter(isThere).length ?? 0;
    if (now !== reached) console.error(`${name}: ${now} of ${count}`);
    reached = now;
  }
  const seconds = Math.round((performance.now() - start) / 1_000);
  console.log(
    JSON.stringify({
      phase: name,
      seconds,
      operations: operations.list().length,
      mostParallel,
      ...usageOf(replica),
      load: loadavg()[1],
    }),
  );
}

const rollout = { canary: 'outdated', soak: '5s', maxParallel };
await policies.create('fleet', { spec: { clusters: { selector: {} }, etcdEncryption: {}, rollout } });
await phase('adopted', ({ state, name }) => state === 'UpToDate' && names.includes(name));

await policies.patch('fleet', { spec: { etcdEncryption: { provider: 'aesgcm' } } });
await phase('stopped', ({ reason }) => reason === 'RolloutStopped');
await sleep(15_000);
assert.equal(operations.list().length, 1, 'an operation started behind the blocked canary');

await policies.patch('fleet', { spec: { clusters: { selector: null, names }, rollout: { canary: names[0] } } });
await phase('rotated', ({ revision }) => revision === 1);
assert.equal(operations.list().length, count + 1, 'a cluster rotated twice');
assert.ok(mostParallel <= maxParallel, 'the concurrency limit was exceeded');
