import { readFileSync } from 'node:fs';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { operatorDirectory } from '../../e2e/cluster-directory.ts';
import { tryLeakedSecrets, workingSecrets } from '../../e2e/leak-check.ts';
import { observeRotation } from '../../e2e/observed-rotation.ts';
import { sayOnStderr } from '../../support/clock-lines.ts';
import { takingDown } from '../../support/leaving.ts';
import { checkOutRelease, type SourceEdit } from '../../support/released-ichor.ts';
import { tail } from '../../support/run.ts';
import { type TalosCluster, talosCluster } from '../../talos/cluster.ts';
import { KUBE_PROXY_PATCH } from '../../talos/kube-proxy.ts';
import type { Contract } from '../../talos/record.ts';
import { createSecrets, deployRouteClients, ROUTE_PORTS } from '../../talos/workloads.ts';
import { countClients } from '../../talos/workloads-clients.ts';
import { timeSnapshot, workstationFor } from './far.ts';
import { fillCluster } from './fill.ts';
import { untilHealthy } from './healthy.ts';
import { openMeter } from './meter.ts';
import { clientFigures, type RotationFigures } from './result.ts';
import { rotateWithTalosctl } from './talosctl-rotation.ts';
import { countVirtualIp } from './virtual-ip-client.ts';
import type { Link, Workstation } from './workstation.ts';

interface Row {
  /** The subcommand of `ichor cluster`. By default, `rotate`. */
  readonly command?: string;
  /** Its arguments. Without them, talosctl rotates. */
  readonly args?: readonly string[];
  /** What talosctl rotates. By default, the Talos and Kubernetes CAs. */
  readonly talosctl?: readonly string[];
  readonly commit?: string;
  /** An edit to Ichor's source code, to measure an alternative implementation. */
  readonly edit?: SourceEdit;
  /** Whether to send 50 requests a second through the Service, and apply `docs/examples/graceful-api-server.yaml`. */
  readonly isBusy?: boolean;
  /** The pause between a client's requests, for the clients in pods and outside. By default they fill two cores. */
  readonly everyMs?: number;
  /** Fills the cluster, with this multiple of the usual Secrets. */
  readonly fill?: number;
  /** The link between Ichor and the cluster. The clients stay next door. */
  readonly link?: Link;
  /** One node without workloads, so that the host holds the data only once. */
  readonly isSingle?: boolean;
}

const LEAK = ['--all', '--compromised'];

/** A comparison of times needs spare processor time, or it measures how much of that each tool gets. */
const COMPARED = { everyMs: 500 };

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
  far: { args: LEAK, fill: 1, link: { roundTripMs: 80, megabits: 50 } },
  large: { args: ['--only', 'etcd-encryption'], fill: 10, isSingle: true },
  'two-cas': { ...COMPARED, command: 'rotate-ca', args: [] },
  etcd: { ...COMPARED, args: ['--only', 'etcd'] },
  talosctl: COMPARED,
  'talosctl-etcd': { ...COMPARED, talosctl: ['--etcd', '--talos=false', '--kubernetes=false'] },
};

/** The benchmark cases that run by default. The comparison with talosctl is noisy, so it runs three times. */
export const DEFAULT_ROWS: readonly string[] = [
  ...['leak', 'leak-released', 'leak-plain-reboots', 'leak-busy'],
  ...['two-cas', 'talosctl', 'two-cas', 'talosctl', 'two-cas', 'talosctl'],
];

const EXAMPLE_PATCH = join(import.meta.dirname, '../../../docs/examples/graceful-api-server.yaml');

function rowNamed(name: string): Row {
  const row = ROWS[name];
  if (row === undefined) throw new Error(`no row is called ${name}; expected one of ${Object.keys(ROWS).join(', ')}`);
  return row;
}

/** Measures benchmark cases of `ROWS` in turn on one fresh cluster, which is set up for the first. */
export function measureRows(names: readonly string[], contract?: Contract): Promise<object[]> {
  const rows = names.map(rowNamed);
  const [row] = rows;
  return takingDown(async ({ keep, signal }) => {
    sayOnStderr(`bench: ${names.join(', ')}`);
    const patches = { controlPlane: [KUBE_PROXY_PATCH, ...(row.isBusy ? [readFileSync(EXAMPLE_PATCH, 'utf8')] : [])] };
    await using build = await checkOutRelease(row.commit ?? 'HEAD', row.edit);
    const shape = row.isSingle
      ? { controlPlanes: 1, workers: 0 }
      : { controlPlanes: 3, workers: 1, virtualIp: row.args === LEAK };
    const cluster = await keep(talosCluster({ ...shape, name: 'bench31', contract, patches, signal }));
    const { everyMs = 250 } = row;
    if (!row.isSingle)
      await deployRouteClients(cluster, { service: row.isBusy ? 20 : everyMs, kubePrism: everyMs, readsOnce: everyMs });
    await createSecrets(cluster, 50);
    if (row.fill !== undefined) await fillCluster(cluster.kubeconfigFile, row.fill);
    const results: object[] = [];
    for (const [index, name] of names.entries()) {
      results.push({ name, ...(await measure(cluster, rows[index], join(build.path, 'dist', 'ichor.js'), signal)) });
      sayOnStderr(`bench: ${JSON.stringify(results.at(-1))}`);
    }
    return results;
  });
}

async function measure(cluster: TalosCluster, row: Row, program: string, signal: AbortSignal): Promise<object> {
  await untilHealthy(cluster);
  await using workstation = row.link && (await workstationFor(cluster, row.link));
  const talosctlSnapshot = workstation && (await timeSnapshot(cluster, workstation).catch(String));
  if (workstation) sayOnStderr(`bench: talosctl etcd snapshot: ${JSON.stringify(talosctlSnapshot)}`);
  const leaked = readFileSync(cluster.secretsFile, 'utf8');
  const boots = (): number => cluster.machines.reduce((sum, machine) => sum + machine.boots(), 0);
  const bootsBefore = boots();
  const work = () => (row.args ? rotate(cluster, row, program, workstation) : rotateWithTalosctl(cluster, signal, row));
  const { result, clients: pods } = row.isSingle
    ? { result: await work(), clients: undefined }
    : await countClients(cluster, ROUTE_PORTS, work);
  const reboots = boots() - bootsBefore;
  const hostLoad = loadavg()[2];
  // A check that fails gives its error in place of the list, so that the other figures are not lost.
  const workingOldSecrets =
    row.args === LEAK ? await tryLeakedSecrets(cluster, leaked).then(workingSecrets, String) : undefined;
  return { ...result, talosctlSnapshot, workingOldSecrets, reboots, pods, hostLoad };
}

async function rotate(
  cluster: TalosCluster,
  { command = 'rotate', args = [], everyMs }: Row,
  program: string,
  workstation: Workstation | undefined,
): Promise<RotationFigures> {
  await using meter = await openMeter();
  const before = await workstation?.traffic();
  let shown = 0;
  function onOutput(text: string): void {
    process.stderr.write(text.slice(shown));
    shown = text.length;
  }
  await using directory = await operatorDirectory(cluster);
  const afterwards = (): Promise<void> => directory.handBack().then(() => untilHealthy(cluster));
  const observe = () =>
    observeRotation({
      cluster,
      directory: directory.path,
      command,
      args,
      everyMs,
      program,
      afterwards,
      onOutput,
      network: workstation?.network,
      env: meter.env,
    });
  const { result: seen, virtualIp } =
    args === LEAK
      ? await countVirtualIp(cluster.endpoint, join(directory.path, 'kubeconfig'), observe)
      : { result: await observe(), virtualIp: undefined };
  onOutput(seen.output);
  const { wallMs, afterwardsMs, peakRssBytes, cpuMs, stages } = seen;
  const after = await workstation?.traffic();
  const link = before &&
    after && { receivedBytes: after.received - before.received, sentBytes: after.sent - before.sent };
  const cost = { peakRssBytes, cpuMs, ...(await meter.read()), link };
  sayOnStderr(`bench: ${JSON.stringify({ wallMs, ...cost })}`);
  if (seen.exitCode !== 0) throw new Error(`ichor exited with ${seen.exitCode}:\n${tail(seen.output, 20)}`);
  return {
    wallMs,
    healthyMs: afterwardsMs,
    clients: clientFigures(seen.traffic),
    ...{ virtualIp, ...cost, stages },
  };
}
