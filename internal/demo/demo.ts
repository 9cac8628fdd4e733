import { mkdtempDisposable, readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Document, isMap } from 'yaml';
import { KEY_TARGETS, TARGETS } from '../../api/v1alpha1/index.ts';
import { type OperationResource, TALOS_OPERATION } from '../../api/v1alpha1/resources/index.ts';
import { openBundle, type SecretsBundle } from '../../pkg/bundle/index.ts';
import type { Lab } from '../lab/lab.ts';
import { LabError } from '../lab/lab-error.ts';
import { runIchor } from '../lab/management/processes.ts';
import { LAB_CLUSTER, MANAGEMENT_KUBECONFIG, operationManifest, SETTLE_SECONDS } from '../lab/management/set-up.ts';
import { openLab } from '../lab/run-lab.ts';
import { connectManagement, objectsOf, openKubernetesStore } from '../store/kubernetes/index.ts';
import { createNarrator } from './narrator.ts';
import { exportBundle, followOperation, type Operator } from './operator.ts';
import { type Proof, prepareProofs } from './proofs.ts';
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
  readonly traffic: TrafficReport;
  readonly proofs: readonly Proof[];
  /** True if every check passed, no request failed and no write was lost. */
  readonly isWhole: boolean;
}

const NAME = 'demo';
const ALL_SECRETS = { type: 'rotation', rotation: { compromised: true } };
/** Without the purge, the old encryption key would still open etcd's history. */
const BOTH_KEYS = { type: 'key-rotation', keyRotation: { targets: KEY_TARGETS, purgeHistory: true } };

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
  const { machines, proxyUrl } = lab.status();
  const prove = await prepareProofs(machines, old, keys ? KEY_TARGETS : TARGETS, proxyUrl);
  await using traffic = startTraffic({
    servers: machines.flatMap(({ address, apiServerPort }) =>
      apiServerPort ? `https://${address}:${apiServerPort}` : [],
    ),
    credentials: kubeconfigCredentials(await readFile(join(lab.directory, 'kubeconfig'), 'utf8')),
  });
  const bundle = await rotate(run, (kubeconfig) => traffic.use(kubeconfigCredentials(kubeconfig)));
  const report = await traffic.stop();
  const proofs = await prove(bundle);
  const isWhole = proofs.every(({ holds }) => holds) && report.failed === 0 && report.lostWrites === 0;
  return { keys, proofs, traffic: report, isWhole };
}

/** Creates the operation, follows it, and returns the exported bundle. */
async function rotate(
  { lab, folder, keys, program, say, signal }: Run,
  distribute: Operator['distribute'],
): Promise<SecretsBundle> {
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
  say('Clients read and write through every API server during this operation:');
  say(manifestText(manifest));
  say('The main steps follow. A * marks what the demo does or sees from outside.');
  const operations = objectsOf<OperationResource>(client, TALOS_OPERATION, LAB_CLUSTER.namespace);
  await followOperation(operator, await operations.create(NAME, manifest));
  return bundleIn(await exportBundle(operator));
}

/** Indented YAML, with one line for the metadata and for each field of the spec. */
function manifestText(manifest: object): string {
  const document = new Document(manifest);
  const spec = document.get('spec');
  for (const node of [document.get('metadata'), ...(isMap(spec) ? spec.items.map(({ value }) => value) : [])])
    if (isMap(node)) node.flow = true;
  return document.toString({ flowCollectionPadding: false }).replaceAll(/^(?=.)/gm, '  ');
}

async function bundleIn(path: string): Promise<SecretsBundle> {
  return (await openBundle(await readFile(path), { path })).bundle;
}

function introduction({ controlPlanes, workers, bootSeconds, keys }: DemoOptions): string {
  return [
    `Starting "ichor controller" and a lab of ${controlPlanes} control planes and ${workers} worker.`,
    'The nodes are simulated, but their APIs, certificates and handshakes are real.',
    `To be quick, they boot in ${bootSeconds} s, and waits of ${keys ? 'up to 65 minutes' : '120 s'} are cut to ${SETTLE_SECONDS} s.`,
    '',
  ].join('\n');
}
