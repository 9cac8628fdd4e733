import { readFileSync } from 'node:fs';
import { copyFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parse } from 'yaml';
import type { OperationStatus } from '../../api/v1alpha1/index.ts';
import { createKubeClient, fromKubeconfig } from '../../pkg/kube/index.ts';
import { ROOT } from '../architecture/sources.ts';
import { sayOnStderr as say } from '../support/clock-lines.ts';
import { folderOf } from '../support/folder.ts';
import { succeeded } from '../talos/clients.ts';
import type { TalosCluster } from '../talos/cluster.ts';
import { BUSY_ATTEMPT_MS, startTraffic, type TrafficReport } from '../talos/traffic.ts';
import { waitFor } from '../talos/wait.ts';
import { operatorDirectory } from './cluster-directory.ts';
import { startIchor } from './ichor-process.ts';
import { credentialsIn } from './kubeconfig-credentials.ts';
import { describePods, installChart, killPod, NAMESPACE } from './self-hosted.ts';

/** The name of the TalosCluster in the manifests of `docs/examples`. */
const NAME = 'prod';
const LEASE = `/apis/coordination.k8s.io/v1/namespaces/${NAMESPACE}/leases/ichor-${NAME}`;

/** The run fails if the operation's status does not change for this long. */
const STALLED_MS = 420_000;

/** What happened while a controller rotated the cluster that it runs in. */
export interface ControllerRotation {
  readonly traffic: TrafficReport;
  readonly wallMs: number;
  /** The pod that was killed while a control plane rebooted. */
  readonly killedDuringReboot: string | undefined;
  /**
   * Whether another replica became the leader after a reboot was recorded in the status, but before any node rebooted.
   */
  readonly killedBeforeReboot: boolean;
}

interface ControllerRotationOptions {
  readonly extraArgs?: readonly string[];
  /** The operation's file in `docs/examples`. */
  readonly example?: string;
  /** Each client's pause between two requests. */
  readonly everyMs?: number;
}

/**
 * Installs the chart, registers the cluster, applies the example operation and takes the hand-off with the CLI.
 * Afterwards the cluster's directory holds the new bundle and credentials.
 */
export async function rotateWithController(
  cluster: TalosCluster,
  { extraArgs = [], example = 'ca-rotation.yaml', everyMs }: ControllerRotationOptions = {},
): Promise<ControllerRotation> {
  const file = join(ROOT, 'docs/examples', example);
  const { metadata, spec } = parse(readFileSync(file, 'utf8'));
  const path = `/apis/ichor.maesh.dev/v1alpha1/namespaces/${NAMESPACE}/talosoperations/${metadata.name}`;
  await installChart(cluster, {
    // Run the controller on the control planes, so that it has to drain and reboot its own nodes.
    nodeSelector: { 'node-role.kubernetes.io/control-plane': '' },
    // Retry a reboot sooner than the default five minutes. The failpoint below kills the leader after it has recorded a
    // reboot in the status but before it has sent it, so the next replica must retry.
    extraArgs: ['--reboot-retry=45s', ...extraArgs],
    extraEnv: [{ name: 'ICHOR_FAILPOINT', value: 'before-first-reboot' }],
  });
  await using directory = await operatorDirectory(cluster);
  const kubeconfig = join(directory.path, 'kubeconfig');
  async function ichor(command: string, ...args: string[]): Promise<void> {
    const target = [NAME, '--kubeconfig', kubeconfig, '-n', NAMESPACE];
    const started = startIchor(['cluster', command, ...target, ...args], { home: directory.path });
    const code = await started.ended;
    if (code !== 0) throw new Error(`ichor cluster ${command} exited with code ${code}:\n${started.output()}`);
    say(started.output());
  }
  await ichor('register', '--dir', directory.path, '--yes');

  await using traffic = startTraffic({
    servers: cluster.apiServers,
    credentials: credentialsIn(kubeconfig),
    timeoutMs: BUSY_ATTEMPT_MS,
    ...(everyMs !== undefined && { everyMs }),
  });
  const started = performance.now();
  succeeded('apply the operation', await cluster.kubectl(['-n', NAMESPACE, 'apply', '-f', file]));
  const boots = () => cluster.machines.reduce((sum, machine) => sum + machine.boots(), 0);
  const bootsBefore = boots();
  const holdersOfFirstMarker = new Set<string>();
  let killedDuringReboot: string | undefined;

  await followUntil(cluster, path, 'AwaitingCredentials', ({ caRotation }, holder) => {
    if (caRotation.etcdRebooting === undefined || !holder) return;
    const [pod = ''] = holder.split('_');
    if (boots() === bootsBefore) holdersOfFirstMarker.add(holder);
    else if (killedDuringReboot === undefined && killPod(pod)) {
      killedDuringReboot = pod;
      say(`killed ${pod} while ${caRotation.etcdRebooting} reboots`);
    }
  });
  // An ordinary rotation of the encryption key waits for this export. A leak response must not.
  await using exported = await folderOf({});
  if (!spec.rotation?.compromised) await ichor('bundle-export', '--to', join(exported.path, 'hand-off.yaml'));
  // Switch the clients to the new credentials before acknowledging the hand-off, because that starts Issuing.
  await ichor('credentials', '--credentials-dir', directory.path);
  traffic.use(credentialsIn(`${kubeconfig}.new`));
  await ichor('credentials', '--credentials-dir', directory.path, '--acknowledge');
  await directory.handBack();
  await followUntil(cluster, path, 'Completed');
  await waitFor('the operation to release its finalizer', 120_000, async () => {
    const operation = JSON.parse(succeeded('read the operation', await cluster.kubectl(['get', '--raw', path])));
    return !operation.metadata.finalizers?.length;
  });
  const wallMs = performance.now() - started;

  await ichor('bundle-export', '--to', join(exported.path, 'bundle.yaml'));
  await copyFile(join(exported.path, 'bundle.yaml'), cluster.secretsFile);
  return {
    traffic: await traffic.stop(),
    wallMs,
    killedDuringReboot,
    killedBeforeReboot: holdersOfFirstMarker.size > 1,
  };
}

/** Prints the operation's progress until its status has this reason. */
async function followUntil(
  cluster: TalosCluster,
  path: string,
  reason: string,
  onStatus?: (status: OperationStatus, leaseHolder: string | undefined) => void,
): Promise<void> {
  const client = createKubeClient(
    await fromKubeconfig(readFileSync(cluster.kubeconfigFile, 'utf8'), { where: 'kubeconfig' }),
  );
  using _client = { [Symbol.dispose]: () => client.close() };
  // API servers restart throughout the rotation, so a failed read is retried.
  const get = <T>(path: string) =>
    client.request<T>({ method: 'GET', path, doing: 'follow the operation' }).catch(() => undefined);
  let last = { line: '', at: Date.now() };
  while (Date.now() - last.at < STALLED_MS) {
    await sleep(1_000);
    const status = (await get<{ status?: OperationStatus }>(path))?.status;
    if (status === undefined) continue;
    const line = `${status.stage} ${status.reason}: ${status.message}`;
    if (line !== last.line) {
      say(line);
      last = { line, at: Date.now() };
    }
    if (status.reason === reason) return;
    onStatus?.(status, (await get<{ spec: { holderIdentity?: string } }>(LEASE))?.spec.holderIdentity);
  }
  throw new Error(`the operation stalled at "${last.line}"\n${await describePods(cluster)}`);
}
