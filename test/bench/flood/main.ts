// Measures the built controller while anonymous clients hold unfinished requests open. Linux only.
// Method: docs/development/benchmarks.md.
import 'reflect-metadata';
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { startManagedLab } from '../../real/controller/managed-lab.ts';
import { type ManagementCluster, startManagementCluster } from '../../real/controller/management.ts';
import { startReplica } from '../../real/controller/replica.ts';
import { createUser, VIEWER, writeTlsFiles } from '../../real/ui/kubernetes.ts';
import { apiClient } from '../../support/api-client.ts';
import { usageOf } from '../process-usage.ts';

const LIMIT_MB = 400;
const LONGEST_MS = 300_000;

async function measure(server: ManagementCluster, load: string): Promise<{ peakMB: number; completed: boolean }> {
  await using managed = await startManagedLab(server, { controlPlanes: 1, workers: 0 });
  const { namespace } = managed.store;
  const token = await createUser(server.client, { namespace, name: 'viewer' }, VIEWER);
  const { certFile, keyFile, ca } = await writeTlsFiles(server.plane.directory);
  const flags = ['--ui-address=127.0.0.1:0', `--ui-tls-cert=${certFile}`, `--ui-tls-key=${keyFile}`, '--settle=1s'];
  await using replica = await startReplica(server.kubeconfig, ['-n', namespace, ...flags]);
  const port = /"uiPort":(\d+)/.exec(replica.log())?.[1] ?? '';
  const api = apiClient(`https://127.0.0.1:${port}`, { token, ca });
  await api.getSession({});

  using stack = new DisposableStack();
  const clients = fork(join(import.meta.dirname, 'clients.ts'), [port, ca, load, `${LONGEST_MS}`]);
  stack.defer(() => clients.kill('SIGKILL'));
  let requests: unknown = 0;
  clients.on('message', (count) => {
    requests = count;
  });
  await once(clients, 'message');

  await managed.apply('keys', { type: 'key-rotation', caRotation: undefined });
  const startedAt = performance.now();
  const calls: number[] = [];
  let [failedCalls, completed] = [0, false];
  while (!completed && performance.now() - startedAt < LONGEST_MS) {
    const sentAt = performance.now();
    await api.listOperations({ namespace, cluster: 'lab' }).then(
      ({ operations }) => {
        calls.push(Math.round(performance.now() - sentAt));
        completed = operations[0]?.state === 'Completed';
      },
      () => failedCalls++,
    );
    await sleep(250);
  }
  calls.sort((a, b) => a - b);
  const result = {
    ...{ load, requests, completed, failedCalls, peakMB: usageOf(replica).peakMB },
    rotationSeconds: Math.round((performance.now() - startedAt) / 1_000),
    calls: calls.length,
    medianCallMs: calls[calls.length >> 1],
    slowestCallMs: calls.at(-1),
    hostLoad: loadavg()[0],
  };
  console.log(JSON.stringify(result));
  return result;
}

await using server = await startManagementCluster();
for (const load of process.argv.length > 2 ? process.argv.slice(2) : ['none', 'no-token', 'wrong-tokens']) {
  const { peakMB, completed } = await measure(server, load);
  if (peakMB >= LIMIT_MB || !completed) process.exitCode = 1;
}
