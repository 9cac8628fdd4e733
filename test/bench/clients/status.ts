// Usage: node test/bench/clients/status.ts [CONTROL_PLANES]. See docs/development/benchmarks.md.
import 'reflect-metadata';
import { execFile } from 'node:child_process';
import { open } from 'node:fs/promises';
import { loadavg } from 'node:os';
import { promisify } from 'node:util';
import { anAuditLine } from '../../builders/logs.ts';
import { operatorDirectory } from '../../e2e/cluster-directory.ts';
import { startIchor } from '../../e2e/ichor-process.ts';
import { accountWithRole, WITH_ROLE } from '../../talos/applications.ts';
import { succeeded } from '../../talos/clients.ts';
import { talosCluster } from '../../talos/cluster.ts';
import { toolPath } from '../../tools/tools.ts';

const DIRECTORY = '/var/log/audit/kube';
const FILE_BYTES = 100e6;
const FILES = 3;
const ROUNDS = 3;

/** It has a role and never calls, so it stays unknown and every status reads the logs. */
const IDLE = {
  ...{ apiVersion: 'v1', kind: 'Pod', metadata: { namespace: 'default', name: 'idle' } },
  spec: { ...WITH_ROLE, tolerations: [{ operator: 'Exists' }], containers: [{ name: 'web', image: 'ichor/web:1' }] },
};

await using cluster = await talosCluster({
  controlPlanes: Number(process.argv[2] ?? 3),
  workers: 0,
  name: 'auditbench',
});
await using directory = await operatorDirectory(cluster);

async function ichor(line: string): Promise<string> {
  const child = startIchor([...line.split(' '), '--dir', directory.path], { home: directory.path });
  if ((await child.ended) !== 0) throw new Error(child.output());
  return child.output();
}

/** Adds a rotated file that repeats a node's real log. After every two lines comes a request of a made-up pod. */
async function addFile(index: number) {
  const { name, address } = cluster.controlPlanes[index % cluster.controlPlanes.length];
  const path = `${DIRECTORY}/kube-apiserver-${new Date().toISOString().slice(0, 23).replaceAll(':', '-')}.log`;
  const root = `/proc/${cluster.machine(name).pids('machined')[0]}/root`;
  await using current = await open(`${root}${DIRECTORY}/kube-apiserver.log`);
  const lines = (await current.readFile('utf8')).split('\n').slice(0, -1);
  const ofPod = (at: number) =>
    anAuditLine({
      time: Date.now(),
      user: 'system:serviceaccount:bench:app',
      pod: `p${at % 50}`,
      id: `JTI=${at % 50}`,
    });
  const block = Buffer.from(lines.map((line, at) => `${line}\n${at % 2 ? ofPod(at) : ''}`).join(''));
  await using file = await open(root + path, 'w');
  for (let bytes = 0; bytes < FILE_BYTES;)
    bytes += (await file.write(block.subarray(0, block.indexOf('\n', FILE_BYTES - bytes) + 1 || undefined)))
      .bytesWritten;
  return { address, path };
}

async function status(): Promise<void> {
  const output = await ichor('cluster status -o json');
  if (!output.includes('not all of it has called the API'))
    throw new Error(`the logs were not read in full: ${output}`);
}

async function reference(): Promise<void> {
  const current = cluster.controlPlanes.map(({ address }) => ({ address, path: `${DIRECTORY}/kube-apiserver.log` }));
  for (const { address, path } of [...files, ...current]) {
    const args = ['--talosconfig', cluster.talosconfigFile, '-e', address, '-n', address, 'read', path];
    await promisify(execFile)('bash', ['-c', '"$0" "$@" >/dev/null', toolPath('talosctl'), ...args]);
  }
}

const input = JSON.stringify({ apiVersion: 'v1', kind: 'List', items: [...accountWithRole('default'), IDLE] });
succeeded('apply', await cluster.kubectl(['apply', '-f', '-'], { input }));
succeeded(
  'wait',
  await cluster.kubectl(['wait', '--for=condition=Ready', 'pod/idle', '--timeout=300s'], { timeoutMs: 310_000 }),
);
// The measurement needs a pod that has not restarted.
await ichor('cluster rotate --only kubernetes --skip-workload default/idle --yes --follow --settle 1s');
await directory.handBack();
const files = [];
for (let index = 0; index < FILES; index += 1) files.push(await addFile(index));

for (let round = 0; round < ROUNDS; round += 1) {
  for (const method of [status, reference]) {
    const start = performance.now();
    await method();
    const seconds = Math.round((performance.now() - start) / 100) / 10;
    process.stdout.write(`${JSON.stringify({ method: method.name, seconds, load: loadavg()[0] })}\n`);
  }
}
