import { loadavg } from 'node:os';
import { join } from 'node:path';
import { operatorDirectory } from '../../e2e/cluster-directory.ts';
import { observeRotation } from '../../e2e/observed-rotation.ts';
import { sayOnStderr } from '../../support/clock-lines.ts';
import { takingDown } from '../../support/leaving.ts';
import { readOptions } from '../../support/options.ts';
import { checkOutRelease } from '../../support/released-ichor.ts';
import { tail } from '../../support/run.ts';
import { type TalosCluster, talosCluster } from '../../talos/cluster.ts';
import { KUBE_PROXY_PATCH } from '../../talos/kube-proxy.ts';
import { createSecrets, deployWorkloads } from '../../talos/workloads.ts';
import { countInCluster } from '../../talos/workloads-clients.ts';
import { untilHealthy } from '../rotation/healthy.ts';
import { rotateWithTalosctl } from '../rotation/talosctl-rotation.ts';

readOptions(
  `usage: node test/bench/leak/main.ts

On one real cluster of three control planes and a worker, under traffic: all nine secrets with one command,
the six CAs and keys with the two commands of the previous release, the default two CAs, and talosctl rotate-ca.
Prints one JSON line for each. About 35 minutes; needs Linux, root, Go and the git history.
`,
  { options: {} },
);

const CAS = ['--restart-workloads', '--previous-bundle', 'remove'];
const KEYS = [...CAS, '--old-tokens', 'invalidate'];

interface Run {
  readonly name: string;
  readonly command: string;
  readonly args: readonly string[];
  readonly program?: string;
}

await takingDown(async ({ keep, signal }) => {
  await using release = await checkOutRelease('049db94');
  const program = join(release.path, 'dist', 'ichor.js');
  const patches = { controlPlane: [KUBE_PROXY_PATCH] };
  const cluster = await keep(talosCluster({ controlPlanes: 3, workers: 1, name: 'bench31', patches, signal }));
  await deployWorkloads(cluster);
  await createSecrets(cluster, 500);
  for (const run of [
    { name: 'nine secrets', command: 'rotate', args: ['--all', ...KEYS] },
    { name: 'four CAs, previous release', command: 'rotate-ca', args: ['--all', ...CAS], program },
    { name: 'two keys, previous release', command: 'rotate-key', args: ['--all', ...KEYS], program },
    { name: 'two CAs', command: 'rotate-ca', args: [] },
  ]) {
    await measure(cluster, run.name, () => rotate(cluster, run));
  }
  // Last, because the cluster's secrets.yaml is of no use afterwards.
  await measure(cluster, 'two CAs, talosctl', () => rotateWithTalosctl(cluster, signal));
});

async function measure(cluster: TalosCluster, name: string, work: () => Promise<object>): Promise<void> {
  sayOnStderr(`bench: ${name}`);
  await untilHealthy(cluster);
  const boots = (): number => cluster.machines.reduce((sum, machine) => sum + machine.boots(), 0);
  const before = boots();
  const { result, clients } = await countInCluster(cluster, work);
  const line = { ...result, name, reboots: boots() - before, pods: clients, hostLoad: loadavg()[1] };
  process.stdout.write(`${JSON.stringify(line)}\n`);
}

async function rotate(cluster: TalosCluster, { name, ...run }: Run): Promise<object> {
  await using directory = await operatorDirectory(cluster);
  const afterwards = (): Promise<void> => directory.handBack().then(() => untilHealthy(cluster));
  const seen = await observeRotation({ cluster, directory: directory.path, afterwards, ...run });
  if (seen.exitCode !== 0) throw new Error(`${name}: ichor exited with ${seen.exitCode}:\n${tail(seen.output, 20)}`);
  sayOnStderr(seen.output);
  const { requests, failed, retried, lostWrites, allDown } = seen.traffic;
  const applies = seen.audit.filter(
    ({ effect, phase, machine }) =>
      effect.startsWith('apply-') && phase === 'before' && cluster.controlPlanes.some((each) => each.name === machine),
  );
  return {
    ...{ wallMs: seen.wallMs, healthyMs: seen.afterwardsMs, peakRssBytes: seen.peakRssBytes, cpuMs: seen.cpuMs },
    // In these rotations, every apply to a control plane restarts its API server.
    apiServerRestarts: applies.length,
    clients: { requests, failed, retried, lostWrites, allDown },
    stages: seen.stages,
  };
}
