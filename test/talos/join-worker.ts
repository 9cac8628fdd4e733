import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { run } from '../support/run.ts';
import { toolPath } from '../tools/tools.ts';
import { succeeded } from './clients.ts';
import type { TalosCluster } from './cluster.ts';
import { cgroupVersion } from './host/cgroups.ts';
import { openMachine, type RigMachine } from './machine.ts';
import { createMachine } from './machine-files.ts';
import { readRecord, writeRecord } from './record.ts';
import { waitFor } from './wait.ts';

/**
 * Boots a new worker with a config that talosctl generates from `secretsFile`, and waits until its Node is Ready and
 * its Talos API answers. The worker stays. `cluster` does not know it, so use `openCluster` for later health checks.
 */
export async function joinWorker(cluster: TalosCluster, secretsFile: string, timeoutMs = 300_000): Promise<RigMachine> {
  const before = readRecord(cluster.name);
  if (before === undefined) throw new Error(`there is no cluster ${cluster.name}`);
  const record = { ...before, workers: before.workers + 1 };
  const generate: string[] = JSON.parse(await readFile(join(record.directory, 'gen-config.json'), 'utf8'));
  generate[generate.indexOf('--with-secrets') + 1] = secretsFile;
  const to = ['--output-types', 'worker', '--force', '-o', join(record.directory, 'worker.yaml')];
  succeeded('talosctl gen config', await run(toolPath('talosctl'), [...generate, ...to]));

  const [name, number] = [`w${record.workers}`, record.controlPlanes + record.workers];
  writeRecord(record);
  await createMachine(record, name, number);
  const worker = openMachine(record, name, number, cgroupVersion());
  await worker.powerOn();
  const isReady = async () => / Ready /.test((await cluster.kubectl(['get', 'node', name, '--no-headers'])).stdout);
  await waitFor(`${name} to be Ready`, timeoutMs, isReady, 1_000);
  // The kubelet creates its Lease a few seconds later, and Ichor does not count a Node as Ready without one.
  const hasLease = async () => (await cluster.kubectl(['-n', 'kube-node-lease', 'get', 'lease', name])).code === 0;
  await waitFor(`the Lease of ${name}`, timeoutMs, hasLease, 1_000);
  const answers = async () => (await cluster.talosctl(['version', '--short'], { node: worker.address })).code === 0;
  await waitFor(`the Talos API of ${name}`, timeoutMs, answers, 1_000);
  return worker;
}
