// Counts the calls of an idle controller, and of one whose operation waits. Method: docs/development/benchmarks.md.
import 'reflect-metadata';
import { subscribe } from 'node:diagnostics_channel';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { HANDOFF_ANNOTATION, handoffToken, type OperationStatus } from '../../../api/v1alpha1/index.ts';
import { startController } from '../../../internal/controller/controller.ts';
import { createConnections } from '../../../internal/engine/connections.ts';
import { settingsOf } from '../../../internal/operations/request.ts';
import { createSilentLogger } from '../../../internal/telemetry/index.ts';
import { createSystemClock } from '../../../pkg/clock/index.ts';
import type { KubeClient } from '../../../pkg/kube/index.ts';
import { startManagedLab } from '../../real/controller/managed-lab.ts';
import { startManagementCluster } from '../../real/controller/management.ts';

const { values } = parseArgs({
  options: {
    // One resync period, so that the measurement includes every periodic call of a waiting operation.
    seconds: { type: 'string', default: '300' },
    waits: { type: 'string', default: 'hand-off,paused,blocked' },
    'by-path': { type: 'boolean', default: false },
  },
});
const WINDOW_SECONDS = Number(values.seconds);
const calls = { talos: [] as string[], management: [] as string[] };

subscribe('http2.client.stream.created', (message) => {
  const path = (message as { headers: Record<string, string> }).headers[':path'] ?? '';
  if (/^\/(machine|cosi|cluster|securityapi)\./.test(path)) calls.talos.push(path);
});

async function count(during: () => Promise<unknown>, seconds = 1): Promise<object> {
  calls.talos = [];
  calls.management = [];
  await during();
  const figure = (paths: readonly string[]): unknown =>
    values['by-path']
      ? Object.fromEntries([...Map.groupBy(paths, String)].map(([path, { length }]) => [path, length]))
      : Number((paths.length / seconds).toFixed(2));
  return { talos: figure(calls.talos), management: figure(calls.management) };
}

await using server = await startManagementCluster();
await using lab = await startManagedLab(server, { controlPlanes: 3, workers: 1 });
const client: KubeClient = {
  ...server.management.client,
  request(request) {
    calls.management.push(`${request.method} ${request.path}`);
    return server.management.client.request(request);
  },
};
const start = (resyncMs: number) =>
  startController({
    ...{ resyncMs, identity: 'bench', allowedHooks: [], env: {} },
    management: { ...server.management, client, followRotation() {}, isOwnBundle: () => false },
    namespaces: [lab.store.namespace],
    clock: createSystemClock(),
    connections: createConnections(),
    log: createSilentLogger(),
    settings: settingsOf({ settleMs: 1_000 }),
  });

async function until(wanted: (status: OperationStatus) => boolean): Promise<OperationStatus> {
  for (;;) {
    const operation = await lab.store.readOperation('all');
    if (operation && wanted(operation.status)) return operation.status;
    await sleep(50);
  }
}
const untilReason = (wanted: string) => until(({ reason }) => reason === wanted);

async function nextReading(): Promise<void> {
  const observedAt = async () => (await lab.store.readCluster()).status?.observedAt;
  const last = await observedAt();
  while ((await observedAt()) === last) await sleep(100);
  await sleep(1_000);
}

{
  await using _controller = start(15_000);
  await nextReading();
  console.log(JSON.stringify({ state: 'idle, per resync', ...(await count(nextReading)) }));
}

const waits = values.waits.split(',').filter(Boolean);
if (waits.length > 0) {
  await using _controller = start(300_000);
  async function measure(wait: string, reach: () => Promise<unknown>): Promise<void> {
    if (!waits.includes(wait)) return;
    await reach();
    // A state change makes the controller read the cluster once to update its status. Let that finish before counting.
    await sleep(10_000);
    const counted = await count(() => sleep(WINDOW_SECONDS * 1_000), WINDOW_SECONDS);
    console.log(JSON.stringify({ state: `${wait}, per second`, ...counted }));
  }
  const patch = (spec: object) => lab.operations.patch('all', { spec });
  await lab.apply('all', { type: 'rotation', caRotation: undefined });
  await untilReason('AwaitingCredentials');
  await measure('hand-off', async () => undefined);
  await measure('paused', () => patch({ paused: true }).then(() => untilReason('PausedByUser')));
  await patch({ paused: false });
  const { caRotation } = await untilReason('AwaitingCredentials');

  await lab.operations.patch('all', { metadata: { annotations: { [HANDOFF_ANNOTATION]: handoffToken(caRotation) } } });
  const acknowledgedAt = performance.now();
  await until(({ reason }) => reason !== 'AwaitingCredentials');
  console.log(JSON.stringify({ acknowledgementSeconds: Math.round(performance.now() - acknowledgedAt) / 1_000 }));
  await measure('blocked', async () => {
    await patch({ evacuationHook: '/not/allowed' });
    await until(({ phase }) => phase === 'Paused');
  });
}
