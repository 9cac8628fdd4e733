import { readFileSync } from 'node:fs';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { operatorDirectory } from '../../e2e/cluster-directory.ts';
import { observeRotation } from '../../e2e/observed-rotation.ts';
import { sayOnStderr } from '../../support/clock-lines.ts';
import { takingDown } from '../../support/leaving.ts';
import { checkOutRelease, type SourceEdit } from '../../support/released-ichor.ts';
import { tail } from '../../support/run.ts';
import { type TalosCluster, talosCluster } from '../../talos/cluster.ts';
import { KUBE_PROXY_PATCH } from '../../talos/kube-proxy.ts';
import { createSecrets, deployRouteClients, ROUTE_PORTS } from '../../talos/workloads.ts';
import { countClients } from '../../talos/workloads-clients.ts';
import { untilHealthy } from './healthy.ts';
import { clientFigures, type RotationFigures } from './result.ts';
import { rotateWithTalosctl } from './talosctl-rotation.ts';
import { countVirtualIp } from './virtual-ip-client.ts';

interface Row {
  /** The arguments of `ichor cluster rotate`. Without them, talosctl rotates. */
  readonly args?: readonly string[];
  readonly commit?: string;
  /** An edit to Ichor's source code, to measure an alternative implementation. */
  readonly edit?: SourceEdit;
  /** Whether to send 50 requests a second through the Service, and apply `docs/examples/graceful-api-server.yaml`. */
  readonly isBusy?: boolean;
}

const LEAK = ['--all', '--compromised'];

const REBOOT_WITHOUT_STOP: SourceEdit = {
  file: 'internal/rotation/stop-first.ts',
  find: "if (effect.kind === 'reboot') return !hasLongShutdownDelay(machine);",
  replace: "if (effect.kind === 'reboot') return false;",
};

export const ROWS: Readonly<Record<string, Row>> = {
  leak: { args: LEAK },
  'leak-released': { args: LEAK, commit: '6e3ba07f' },
  'leak-plain-reboots': { args: LEAK, edit: REBOOT_WITHOUT_STOP },
  'leak-busy': { args: LEAK, isBusy: true },
  'two-cas': { args: ['--only', 'talos,kubernetes'] },
  talosctl: {},
};

/** The benchmark cases that run by default. The comparison with talosctl is noisy, so it runs three times. */
export const DEFAULT_ROWS: readonly string[] = [
  ...['leak', 'leak-released', 'leak-plain-reboots', 'leak-busy'],
  ...['two-cas', 'talosctl', 'two-cas', 'talosctl', 'two-cas', 'talosctl'],
];

const EXAMPLE_PATCH = join(import.meta.dirname, '../../../docs/examples/graceful-api-server.yaml');

/** Measures one benchmark case of `ROWS` on a fresh cluster. */
export function measureRow(name: string): Promise<object> {
  const row = ROWS[name];
  if (row === undefined) throw new Error(`no row is called ${name}; expected one of ${Object.keys(ROWS).join(', ')}`);
  return takingDown(async ({ keep, signal }) => {
    sayOnStderr(`bench: ${name}`);
    const patches = { controlPlane: [KUBE_PROXY_PATCH, ...(row.isBusy ? [readFileSync(EXAMPLE_PATCH, 'utf8')] : [])] };
    await using build = await checkOutRelease(row.commit ?? 'HEAD', row.edit);
    const shape = { controlPlanes: 3, workers: 1, virtualIp: row.args === LEAK };
    const cluster = await keep(talosCluster({ ...shape, name: 'bench31', patches, signal }));
    await deployRouteClients(cluster, { service: row.isBusy ? 20 : 250, kubePrism: 250 });
    await createSecrets(cluster, 50);
    await untilHealthy(cluster);
    const { result, clients: pods } = await countClients(cluster, ROUTE_PORTS, () =>
      row.args ? rotate(cluster, row.args, join(build.path, 'dist', 'ichor.js')) : rotateWithTalosctl(cluster, signal),
    );
    const reboots = cluster.machines.reduce((sum, machine) => sum + machine.boots() - 1, 0);
    return { name, ...result, reboots, pods, hostLoad: loadavg()[2] };
  });
}

async function rotate(cluster: TalosCluster, args: readonly string[], program: string): Promise<RotationFigures> {
  await using directory = await operatorDirectory(cluster);
  const afterwards = (): Promise<void> => directory.handBack().then(() => untilHealthy(cluster));
  const observe = () =>
    observeRotation({
      cluster,
      directory: directory.path,
      command: 'rotate',
      args,
      program,
      afterwards,
    });
  const { result: seen, virtualIp } =
    args === LEAK
      ? await countVirtualIp(cluster.endpoint, join(directory.path, 'kubeconfig'), observe)
      : { result: await observe(), virtualIp: undefined };
  if (seen.exitCode !== 0) throw new Error(`ichor exited with ${seen.exitCode}:\n${tail(seen.output, 20)}`);
  sayOnStderr(seen.output);
  const { wallMs, afterwardsMs, peakRssBytes, cpuMs, stages } = seen;
  return {
    wallMs,
    healthyMs: afterwardsMs,
    clients: clientFigures(seen.traffic),
    ...{ virtualIp, peakRssBytes, cpuMs, stages },
  };
}
