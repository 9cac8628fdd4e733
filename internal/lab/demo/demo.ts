import { mkdtempDisposable, readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { type OperationResource, TALOS_OPERATION } from '../../../api/v1alpha1/resources/index.ts';
import { openBundle, type SecretsBundle } from '../../../pkg/bundle/index.ts';
import { createSystemClock } from '../../../pkg/clock/index.ts';
import { connectManagement, objectsOf, openKubernetesStore } from '../../store/kubernetes/index.ts';
import type { Lab } from '../lab.ts';
import { LabError } from '../lab-error.ts';
import { runIchor } from '../management/processes.ts';
import { LAB_CLUSTER, MANAGEMENT_KUBECONFIG, operationManifest, SETTLE_SECONDS } from '../management/set-up.ts';
import { openLab } from '../run-lab.ts';
import type { LabStatus } from '../status.ts';
import { proveJoinSecrets } from './join-proofs.ts';
import { prepareKeyProofs } from './key-proofs.ts';
import { createNarrator, type StageTime } from './narrator.ts';
import { exportBundle, followOperation, type Operator } from './operator.ts';
import { clientsOf, type Proof, proveRotation } from './proofs.ts';
import { kubeconfigCredentials, startTraffic, type TrafficReport } from './traffic.ts';

/** How a demo is run. */
export interface DemoOptions {
  /** The command that starts ichor. */
  readonly program: readonly string[];
  /** Rotates only the service-account key and the etcd encryption key. */
  readonly keys?: boolean;
  readonly controlPlanes: number;
  readonly workers: number;
  readonly bootSeconds: number;
  readonly say: (line: string) => void;
  /** Stops the demo early and tears everything down. */
  readonly signal?: AbortSignal;
}

/** The result of a demo. */
export interface DemoResult {
  readonly keys?: boolean | undefined;
  readonly stages: readonly StageTime[];
  readonly reboots: readonly { readonly machine: string; readonly times: number }[];
  readonly traffic: TrafficReport;
  readonly proofs: readonly Proof[];
  /** True if every check passed, no request failed and no write was lost. */
  readonly isWhole: boolean;
}

const NAME = 'demo';
const ALL_SECRETS = { type: 'rotation', restartWorkloads: 'Needed', rotation: { compromised: true } };
const BOTH_KEYS = { type: 'key-rotation', keyRotation: { targets: ['service-account', 'etcd-encryption'] } };

/** Ends only a demo that hangs, even on an overloaded host. */
const LIMIT_MINUTES = 25;

/**
 * Starts a lab with the controller, sends steady traffic through all its API servers, and rotates its secrets with a
 * TalosOperation. Then it verifies the result and removes everything. Errors: {@link LabError} if the rotation does not
 * complete.
 */
export async function runDemo(options: DemoOptions): Promise<DemoResult> {
  const { controlPlanes, workers, bootSeconds, program, say } = options;
  const late = AbortSignal.timeout(LIMIT_MINUTES * 60_000);
  const signal = AbortSignal.any(options.signal ? [late, options.signal] : [late]);
  await using folder = await mkdtempDisposable(join(tmpdir(), 'ichor-demo-'));
  const directory = join(folder.path, 'lab');
  say(introduction(options));
  try {
    const size = { controlPlanes, workers, bootSeconds };
    await using open = await openLab({ ...size, directory, talosVersion: '1.14.1', controller: { program } });
    return await rotateUnderTraffic({ ...options, signal, lab: open.lab, folder: folder.path });
  } catch (error) {
    if (!signal.aborted) throw error;
    throw new LabError(
      'refused',
      late.aborted ? `the demo did not end within ${LIMIT_MINUTES} minutes` : 'the demo was stopped',
    );
  }
}

interface Run extends DemoOptions {
  readonly signal: AbortSignal;
  readonly lab: Lab;
  readonly folder: string;
}

async function rotateUnderTraffic(run: Run): Promise<DemoResult> {
  const { lab, keys } = run;
  const old = await bundleIn(join(lab.directory, 'secrets.yaml'));
  let kubeconfig = await readFile(join(lab.directory, 'kubeconfig'), 'utf8');
  const planes = lab.status().machines.filter((machine) => machine.role === 'controlplane');
  const checks = [
    ...(keys ? [] : [await prepareCaProofs(() => lab.status(), old)]),
    await prepareKeyProofs(planes, async () => kubeconfig, old),
    ...(keys ? [] : [(bundle: SecretsBundle) => proveJoinSecrets(planes, old, bundle)]),
  ];
  await using traffic = startTraffic({
    servers: planes.map(({ address, apiServerPort }) => `https://${address}:${apiServerPort}`),
    credentials: kubeconfigCredentials(kubeconfig),
  });
  const { bundle, stages } = await rotate(run, (next) => {
    kubeconfig = next;
    traffic.use(kubeconfigCredentials(next));
  });
  const proofs = (await Promise.all(checks.map((check) => check(bundle)))).flat();
  const report = await traffic.stop();
  return {
    ...{ keys, stages, proofs },
    reboots: lab.status().machines.map(({ name, reboots }) => ({ machine: name, times: reboots })),
    traffic: report,
    isWhole: proofs.every(({ holds }) => holds) && report.failed === 0 && report.lostWrites === 0,
  };
}

/** Creates the operation, follows it, and returns the exported bundle. */
async function rotate(
  { lab, folder, keys, program, say, signal }: Run,
  distribute: Operator['distribute'],
): Promise<{ readonly bundle: SecretsBundle; readonly stages: readonly StageTime[] }> {
  const kubeconfig = join(lab.directory, MANAGEMENT_KUBECONFIG);
  using management = await connectManagement({ kubeconfig, env: {} });
  const { client } = management;
  const store = openKubernetesStore({ client }, LAB_CLUSTER);
  const secret = (await store.readCluster()).spec.bundleSecretRef.name;
  const narrator = createNarrator(lab.world, secret, say);
  const selection = [LAB_CLUSTER.name, '--kubeconfig', kubeconfig, '--credentials-dir', folder];
  const operator: Operator = {
    ...{ lab, client, store, secret, narrator, folder, signal, distribute },
    ichor: (command, ...flags) => runIchor(program, ['cluster', command, ...selection, ...flags], signal),
  };
  const manifest = operationManifest(NAME, keys ? BOTH_KEYS : ALL_SECRETS);
  say(
    `Clients read and write through all API servers while this operation replaces ${keys ? 'both keys' : 'all nine secrets'}:\n`,
  );
  say(stringify(manifest).replaceAll(/^(?=.)/gm, '  '));
  const operations = objectsOf<OperationResource>(client, TALOS_OPERATION, LAB_CLUSTER.namespace);
  await followOperation(operator, await operations.create(NAME, manifest));
  const stages = narrator.stages();
  return { stages, bundle: await bundleIn(await exportBundle(operator)) };
}

async function prepareCaProofs(
  status: () => LabStatus,
  before: SecretsBundle,
): Promise<(bundle: SecretsBundle) => Promise<Proof[]>> {
  const clock = createSystemClock();
  const old = await clientsOf(before, clock.now());
  return async (bundle) =>
    proveRotation({ machines: status().machines, bundle, old, new: await clientsOf(bundle, clock.now()) });
}

async function bundleIn(path: string): Promise<SecretsBundle> {
  return (await openBundle(await readFile(path), { path })).bundle;
}

function introduction({ controlPlanes, workers, bootSeconds, keys }: DemoOptions): string {
  return [
    `Starting a lab of ${controlPlanes} control planes and ${workers} worker, a management API and "ichor controller".`,
    'The nodes are simulated, but their APIs, certificates and handshakes are real.',
    `To be quick, nodes boot in ${bootSeconds} s and settle times are ${SETTLE_SECONDS} s; in production they are ${keys ? 'up to 65 minutes' : '120 s'}.`,
    'npm run test:real rotates real Talos Linux (it needs Linux, root and Go).',
    '',
  ].join('\n');
}
