import { join } from 'node:path';
import type { Say } from '../support/clock-lines.ts';
import { unlessAborted } from '../support/leaving.ts';
import { runKubectl, runTalosctl, succeeded } from './clients.ts';
import type { CgroupVersion } from './host/cgroups.ts';
import { addressOf } from './host/network.ts';
import { machineNames } from './layout.ts';
import { openMachine, type RigMachine } from './machine.ts';
import { createMachine } from './machine-files.ts';
import type { ClusterRecord } from './record.ts';
import { withVmConsole } from './vm/console.ts';
import { waitFor } from './wait.ts';

/** When each startup milestone was reached, in milliseconds since the first machine was powered on. */
export type Milestones = Readonly<Record<string, number>>;

/** Powers the machines on, bootstraps etcd and waits until the cluster is healthy; throws once `signal` fires. */
export async function bootCluster(
  record: ClusterRecord,
  cgroups: CgroupVersion,
  { say, signal }: { readonly say: Say; readonly signal: AbortSignal | undefined },
): Promise<Milestones> {
  const begin = Date.now();
  const milestones: Record<string, number> = {};
  const reached = (what: string) => {
    milestones[what] = Date.now() - begin;
    say(`talos ${record.name}: ${what} after ${(milestones[what] / 1000).toFixed(1)} s`);
  };
  // These steps only call the machines and create nothing on the host, so an abort need not wait for them.
  const calling = (step: Promise<void>): Promise<void> => unlessAborted(withVmConsole(record, step), signal);
  const names = machineNames(record);
  const powerOn = (name: string) => openMachine(record, name, names.indexOf(name) + 1, cgroups).powerOn();
  // etcd takes one learner at a time. If it rejects a second, it dials that one forever after its next restart.
  const later = names.slice(2, record.controlPlanes);
  for (const [index, name] of names.entries()) {
    signal?.throwIfAborted();
    await createMachine(record, name, index + 1);
    if (!later.includes(name)) await powerOn(name);
  }
  await calling(bootstrapEtcd(record));
  reached('bootstrapped');
  for (const name of later) {
    await calling(untilVoters(record, names.indexOf(name)));
    await powerOn(name);
  }
  await calling(untilUp(record, reached));
  return milestones;
}

async function bootstrapEtcd(record: ClusterRecord): Promise<void> {
  await waitFor(
    'the Talos API to accept the bootstrap of etcd',
    300_000,
    async () => succeeded('talosctl bootstrap', await runTalosctl(record, ['bootstrap'])) !== undefined,
  );
}

async function untilUp(record: ClusterRecord, reached: (what: string) => void): Promise<void> {
  await untilVoters(record, record.controlPlanes);
  reached('etcd complete');
  await waitFor(
    'a kubeconfig',
    300_000,
    async () =>
      succeeded(
        'talosctl kubeconfig',
        await runTalosctl(record, ['kubeconfig', '--force', join(record.directory, 'kubeconfig')]),
      ) !== undefined,
  );
  await apiLive(record);
  reached('Kubernetes API live');
  await clusterHealthy(record);
  // A new Node can be Ready before its kubelet has created a Lease, and Ichor does not start without one.
  await waitFor("every kubelet's Lease", 120_000, () => hasAllLeases(record), pollMs(record));
  reached('healthy');
}

/** Waits until every node is ready and `talosctl health` agrees. */
export async function clusterHealthy(record: ClusterRecord, timeoutMs = 600_000): Promise<void> {
  const begin = Date.now();
  await waitFor('all nodes to be ready', timeoutMs, () => nodesReady(record), pollMs(record));
  const remaining = Math.max(10, Math.ceil((timeoutMs - (Date.now() - begin)) / 1000));
  const network = { cluster: record.name, index: record.index };
  const all = machineNames(record).map((_, index) => addressOf(network, index + 1));
  const workers = all.slice(record.controlPlanes).join(',');
  const args = ['health', '--wait-timeout', `${remaining}s`];
  args.push('--control-plane-nodes', all.slice(0, record.controlPlanes).join(','));
  if (workers !== '') args.push('--worker-nodes', workers);
  const result = await runTalosctl(record, args, { timeoutMs: (remaining + 20) * 1000 });
  succeeded('talosctl health', result);
}

/**
 * Shuts all machines down at once through the Talos API. It uses --force, because etcd members cannot leave gracefully
 * when all of them stop.
 */
export async function shutDownCluster(record: ClusterRecord, machines: readonly RigMachine[]): Promise<void> {
  const on = machines.filter((machine) => machine.isOn());
  for (const { address, name } of on) {
    const result = await runTalosctl(record, ['shutdown', '--force', '--wait=false'], { node: address });
    succeeded(`shutdown of ${name}`, result);
  }
  for (const machine of on) await waitFor(`${machine.name} to shut down`, 120_000, () => !machine.isOn());
}

/** Powers on the machines that are off, and waits until the cluster is healthy. */
export async function startCluster(record: ClusterRecord, machines: readonly RigMachine[]): Promise<void> {
  for (const machine of machines) if (!machine.isOn()) await machine.powerOn();
  await withVmConsole(record, apiLive(record));
  await withVmConsole(record, clusterHealthy(record));
}

async function untilVoters(record: ClusterRecord, count: number): Promise<void> {
  const hasThem = async (): Promise<boolean> => {
    const members = succeeded('talosctl etcd members', await runTalosctl(record, ['etcd', 'members']));
    return members.split('\n').filter((line) => /:2379.*false/.test(line)).length === count;
  };
  await waitFor(`${count} voting members of etcd`, 600_000, hasThem, pollMs(record));
}

async function apiLive(record: ClusterRecord): Promise<void> {
  const isLive = async () => (await runKubectl(record, ['get', '--raw', '/livez'])).stdout === 'ok';
  // An emulated node spends minutes on each image that it pulls.
  await waitFor('the Kubernetes API', record.vm ? 1_200_000 : 600_000, isLive, pollMs(record));
}

/** Each poll starts a client, which takes processor time that a VM needs. */
function pollMs(record: ClusterRecord): number {
  return record.vm ? 5_000 : 500;
}

async function nodesReady(record: ClusterRecord): Promise<boolean> {
  const nodes = succeeded('kubectl get nodes', await runKubectl(record, ['get', 'nodes', '--no-headers']));
  const ready = nodes.split('\n').filter((line) => / Ready /.test(line)).length;
  return ready === record.controlPlanes + record.workers;
}

async function hasAllLeases(record: ClusterRecord): Promise<boolean> {
  const result = await runKubectl(record, ['get', 'leases', '--namespace', 'kube-node-lease', '-o', 'name']);
  return succeeded('kubectl get leases', result).split('\n').filter(Boolean).length === machineNames(record).length;
}
