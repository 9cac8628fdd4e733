// Usage: node test/bench/clients/main.ts [FILES...]. See docs/development/benchmarks.md.
import 'reflect-metadata';
import { execFile } from 'node:child_process';
import { open, rm } from 'node:fs/promises';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { ClientList } from '../../../internal/operations/clients/list.ts';
import { anAuditLine } from '../../builders/logs.ts';
import { operatorDirectory } from '../../e2e/cluster-directory.ts';
import { startIchor } from '../../e2e/ichor-process.ts';
import { talosCluster } from '../../talos/cluster.ts';
import { toolPath } from '../../tools/tools.ts';
import { usageOf } from '../process-usage.ts';

const DIRECTORY = '/var/log/audit/kube';
const FILE_BYTES = 100e6;
const CLIENTS = 200;

const given = process.argv.slice(2).map(Number);
const sizes = given.length > 0 ? given : [0, 1, 10];

await using cluster = await talosCluster({ controlPlanes: 1, workers: 0, name: 'auditbench' });
await using directory = await operatorDirectory(cluster);
const node = cluster.machine('cp1');
const onHost = `/proc/${node.pids('machined')[0]}/root${DIRECTORY}`;
const sample = await node.readFile(`${DIRECTORY}/kube-apiserver.log`);
const ownLines = sample.subarray(0, sample.lastIndexOf('\n') + 1);
const files: string[] = [];

/**
 * Adds a rotated audit log file. It repeats the node's real log, with one request from each made-up client between the
 * copies.
 */
async function addFile(): Promise<void> {
  const name = `kube-apiserver-${new Date().toISOString().slice(0, 23).replaceAll(':', '-')}.log`;
  await using file = await open(join(onHost, name), 'w');
  for (let bytes = 0; bytes < FILE_BYTES;) {
    const clients = Array.from({ length: CLIENTS }, (_, index) =>
      anAuditLine({ time: Date.now(), user: `bench-${index}`, id: `X509SHA256=${index}` }),
    );
    const block = Buffer.concat([Buffer.from(clients.join('')), ownLines]);
    bytes += (await file.write(block.subarray(0, block.indexOf('\n', FILE_BYTES - bytes) + 1 || undefined)))
      .bytesWritten;
  }
  files.push(name);
}

async function ichor() {
  const child = startIchor(['cluster', 'clients', '--dir', directory.path, '-o', 'json'], { home: directory.path });
  let usage = usageOf(child);
  const timer = setInterval(() => {
    const now = child.child.exitCode === null ? usageOf(child) : usage;
    if (now.peakMB > 0) usage = now;
  }, 50);
  const code = await child.ended.finally(() => clearInterval(timer));
  if (code !== 0) throw new Error(child.output());
  const { clients }: ClientList = JSON.parse(child.output());
  const requests = clients
    .filter(({ user }) => user.startsWith('bench-'))
    .reduce((sum, each) => sum + each.requests, 0);
  return { requests, ...usage };
}

async function reference() {
  const script = `set -o pipefail; config=$1; node=$2; shift 2
for file; do "$0" --talosconfig "$config" --nodes "$node" read "${DIRECTORY}/$file"; done |
  jq -r '[.user.username, .userAgent, .sourceIPs[-1]] | @tsv' |
  awk '{ seen[$0]++ } /^bench-/ { total++ } END { print total + 0 }'`;
  const args = [toolPath('talosctl'), cluster.talosconfigFile, node.address, ...files, 'kube-apiserver.log'];
  return { requests: Number((await promisify(execFile)('bash', ['-c', script, ...args])).stdout) };
}

try {
  for (const size of sizes) {
    while (files.length < size) await addFile();
    const counts = new Set<number>();
    for (const method of [ichor, reference]) {
      const start = performance.now();
      const result = await method();
      const seconds = Math.round((performance.now() - start) / 100) / 10;
      counts.add(result.requests);
      const row = { method: method.name, megabytes: (size * FILE_BYTES) / 1e6, seconds, ...result, load: loadavg()[0] };
      process.stdout.write(`${JSON.stringify(row)}\n`);
    }
    if (counts.size > 1) throw new Error(`the methods counted different requests: ${[...counts].join(' and ')}`);
  }
} finally {
  for (const name of files) await rm(join(onHost, name), { force: true });
}
