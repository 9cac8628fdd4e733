import { open, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { TALOS_CLUSTER, type TalosCluster } from '../../../api/v1alpha1/resources/index.ts';
import { type Clock, createSystemClock } from '../../../pkg/clock/index.ts';
import { toPkcs8 } from '../../../pkg/pki/index.ts';
import { keepOutOfGit } from '../../store/index.ts';
import { labFolder } from '../lab-directory.ts';
import { LabError } from '../lab-error.ts';
import { freePorts, untilListening } from '../listening.ts';
import { writePrivate } from '../private-file.ts';
import type { ControllerStatus, LabStatus } from '../status.ts';
import { createManagementApi, type ManagementApi } from './api.ts';
import { type ControllerPorts, serveGateway } from './gateway.ts';
import { runIchor, supervise } from './processes.ts';
import { serveManagement } from './server.ts';
import { servingCertificate } from './serving-certificate.ts';
import { LAB_CLUSTER, MANAGEMENT_KUBECONFIG, operationManifest, SETTLE_SECONDS } from './set-up.ts';

const CONTEXT = 'ichor-lab';

/** Ends only a start that hangs, even on an overloaded host. */
const START_MS = 120_000;

export interface LabControllerOptions {
  /** The command that starts ichor. */
  readonly program: readonly string[];
  /** The age identity that opens the lab's bundle, if it is a copy of an encrypted one. */
  readonly identity?: string | undefined;
}

/** A management API, and the controller that runs against it. */
export interface LabController {
  status(): ControllerStatus;
  close(): Promise<void>;
}

/**
 * Starts a management API and `ichor controller`, and registers the lab as a user would. Resolves when the controller
 * has reported on the cluster and serves its web UI. Errors: {@link LabError}.
 */
export async function startLabController(
  { directory, endpoint, proxyUrl }: Pick<LabStatus, 'directory' | 'endpoint' | 'proxyUrl'>,
  { program, identity }: LabControllerOptions,
): Promise<LabController> {
  const { namespace, name } = LAB_CLUSTER;
  const kubeconfig = join(directory, MANAGEMENT_KUBECONFIG);
  const log = join(labFolder(directory), 'controller.log');
  const example = join(labFolder(directory), 'rotate-all.yaml');
  const clock = createSystemClock();
  const api = createManagementApi(clock, namespace);
  await using stack = new AsyncDisposableStack();
  const server = stack.use(await serveManagement(api, { context: CONTEXT, namespace }));
  await keepOutOfGit(directory, { ignore: [`${MANAGEMENT_KUBECONFIG}*`, 'lab/ui.key*'], plain: [] });
  await writePrivate(kubeconfig, server.kubeconfig);
  await writePrivate(example, stringify(operationManifest('rotate-all', { type: 'rotation' })));

  const access = ['--kubeconfig', kubeconfig, '--context', CONTEXT, '-n', namespace];
  // Prefer the lab's own address, where no other program takes the controller's ports while it restarts.
  const address = proxyUrl === undefined ? new URL(endpoint).hostname : '127.0.0.1';
  const { ports, flags: listeners } = await prepareListeners(directory, address, clock);
  const { origin } = stack.use(await serveGateway(ports));
  const flags = [...listeners, '--settle', `${SETTLE_SECONDS}s`];
  const { fd } = stack.use(await open(log, 'a', 0o600));
  const controller = stack.use(supervise([...program, 'controller', ...access, ...flags], fd));
  const source = ['--dir', directory, ...(identity === undefined ? [] : ['--identity', identity])];
  const route = proxyUrl === undefined ? [] : ['--proxy-url', proxyUrl];
  await runIchor(program, ['cluster', 'register', name, ...source, ...route, '--yes', ...access]);
  await untilReported(api, clock, log);
  await untilListening(ports.address, ports.uiPort);

  const started = stack.move();
  // Browsers never send the fragment, so the token stays out of logs and referrers.
  const links = { ui: `${origin}/#token=${server.token}`, metrics: `${origin}/metrics` };
  return {
    status: () => ({ pid: controller.pid(), kubeconfig, log, example, ...links }),
    close: () => started.disposeAsync(),
  };
}

/** Chooses the controller's ports. */
async function prepareListeners(
  directory: string,
  address: string,
  clock: Clock,
): Promise<{ readonly ports: ControllerPorts; readonly flags: readonly string[] }> {
  const { ca, served } = await servingCertificate('ichor-ui', address, clock.now());
  const [certFile, keyFile] = [join(labFolder(directory), 'ui.crt'), join(labFolder(directory), 'ui.key')];
  await writePrivate(certFile, served.certificate.pem);
  await writePrivate(keyFile, toPkcs8(served.key).expose());
  const [uiPort = 0, metricsPort = 0] = await freePorts(address, 2);
  return {
    ports: { address, uiPort, metricsPort, ca },
    flags: [
      ...['--listen', `${address}:${metricsPort}`, '--ui-address', `${address}:${uiPort}`],
      ...['--ui-tls-cert', certFile, '--ui-tls-key', keyFile],
    ],
  };
}

async function untilReported(api: ManagementApi, clock: Clock, log: string): Promise<void> {
  const until = clock.monotonic() + START_MS;
  while (!api.all<TalosCluster>(TALOS_CLUSTER.plural)[0]?.status?.observedGeneration) {
    if (clock.monotonic() > until) {
      const tail = (await readFile(log, 'utf8')).trim().split('\n').slice(-5).join('\n');
      throw new LabError('refused', `the controller did not read the lab within ${START_MS / 1_000} s`, tail);
    }
    await clock.sleep(100);
  }
}
