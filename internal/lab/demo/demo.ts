import { spawn } from 'node:child_process';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openBundle, type SecretsBundle } from '../../../pkg/bundle/index.ts';
import { createSystemClock } from '../../../pkg/clock/index.ts';
import { openLab } from '../run-lab.ts';
import type { LabStatus } from '../status.ts';
import { proveJoinSecrets } from './join-proofs.ts';
import { prepareKeyProofs } from './key-proofs.ts';
import { clientsOf, type Proof, proveRotation } from './proofs.ts';
import { type StageTime, watchStages } from './stage-watch.ts';
import { kubeconfigCredentials, startTraffic, type Traffic, type TrafficReport } from './traffic.ts';

/** How a demo is run. */
export interface DemoOptions {
  /** The command that starts ichor. */
  readonly program: readonly string[];
  /** Rotates only the service-account key and the etcd encryption key. */
  readonly keys?: boolean;
  readonly controlPlanes: number;
  readonly workers: number;
  readonly bootSeconds: number;
  /** The settle time to pass to `--settle`, such as `2s`. */
  readonly settle: string;
  /** Where `ichor` prints: the terminal of this process, or nowhere. */
  readonly stdio: 'inherit' | 'ignore';
  readonly say: (line: string) => void;
  /** Stops the demo early and tears everything down. */
  readonly signal?: AbortSignal;
}

/** The result of a demo. */
export interface DemoResult {
  readonly keys?: boolean | undefined;
  /** Exit code of `ichor cluster rotate`. */
  readonly exitCode: number;
  /** The standard error of `ichor`, captured only if it was not shown on the terminal. */
  readonly said: string;
  readonly rotationMs: number;
  readonly stages: readonly StageTime[];
  readonly reboots: readonly { readonly machine: string; readonly times: number }[];
  readonly traffic: TrafficReport;
  readonly proofs: readonly Proof[];
  /** True if the rotation completed, every check passed, no request failed and no write was lost. */
  readonly isWhole: boolean;
}

/**
 * Starts a lab, sends steady traffic through all its API servers, and rotates all nine secrets with `ichor` in a child
 * process. Then it verifies the result and removes everything.
 */
export async function runDemo(options: DemoOptions): Promise<DemoResult> {
  const folder = await mkdtemp(join(tmpdir(), 'ichor-demo-'));
  try {
    const { controlPlanes, workers, bootSeconds } = options;
    const directory = join(folder, 'lab');
    await using open = await openLab({ directory, controlPlanes, workers, bootSeconds, talosVersion: '1.14.1' });
    const status = (): LabStatus => open.lab.status();
    options.say(introduction(options, status()));
    return await rotate(options, directory, status);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

async function rotate(options: DemoOptions, directory: string, status: () => LabStatus): Promise<DemoResult> {
  const old = await bundleIn(directory);
  const kubeconfig = join(directory, 'kubeconfig');
  const planes = status().machines.filter((machine) => machine.role === 'controlplane');
  const checks = [
    ...(options.keys ? [] : [await prepareCaProofs(status, old)]),
    await prepareKeyProofs(planes, () => readFile(kubeconfig, 'utf8'), old),
    ...(options.keys ? [] : [(bundle: SecretsBundle) => proveJoinSecrets(planes, old, bundle)]),
  ];
  await using traffic = startTraffic({
    servers: planes.map(({ address, apiServerPort }) => `https://${address}:${apiServerPort}`),
    credentials: kubeconfigCredentials(await readFile(kubeconfig, 'utf8')),
  });
  const following = followKubeconfig(kubeconfig, traffic);
  const watch = watchStages(directory);
  const begin = performance.now();
  let ended: { readonly exitCode: number; readonly said: string };
  try {
    ended = await runIchor(options, directory);
  } finally {
    clearInterval(following);
  }
  const { exitCode, said } = ended;
  const rotationMs = Math.round(performance.now() - begin);
  const stages = await watch.stop();
  traffic.use(kubeconfigCredentials(await readFile(kubeconfig, 'utf8')));
  const bundle = await bundleIn(directory);
  // Skip the checks if the rotation did not complete.
  const proofs = exitCode === 0 ? (await Promise.all(checks.map((check) => check(bundle)))).flat() : [];
  const report = await traffic.stop();
  return {
    keys: options.keys,
    exitCode,
    said,
    rotationMs,
    stages,
    reboots: status().machines.map(({ name, reboots }) => ({ machine: name, times: reboots })),
    traffic: report,
    proofs,
    isWhole: exitCode === 0 && proofs.every(({ holds }) => holds) && report.failed === 0 && report.lostWrites === 0,
  };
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

function argumentsOf({ keys, settle }: DemoOptions): string[] {
  return [
    'cluster',
    ...(keys ? ['rotate-key'] : ['rotate', '--compromised']),
    '--all',
    '--yes',
    '--follow',
    '--settle',
    settle,
  ];
}

async function bundleIn(directory: string): Promise<SecretsBundle> {
  const path = join(directory, 'secrets.yaml');
  return (await openBundle(await readFile(path), { path })).bundle;
}

const LOOK_MS = 100;

/** Switches the clients to the kubeconfig file whenever it changes, as users do after a hand-off. */
function followKubeconfig(file: string, traffic: Traffic): NodeJS.Timeout {
  let known = '';
  async function look(): Promise<void> {
    const text = await readFile(file, 'utf8').catch(() => known);
    if (text === known) return;
    known = text;
    traffic.use(kubeconfigCredentials(text));
  }
  return setInterval(() => void look(), LOOK_MS);
}

/** Runs `ichor` until it exits. An abort is forwarded as SIGINT, which stops `ichor` between two steps. */
function runIchor(
  options: DemoOptions,
  directory: string,
): Promise<{ readonly exitCode: number; readonly said: string }> {
  const { program, stdio, signal } = options;
  const [command = '', ...first] = program;
  const child = spawn(command, [...first, ...argumentsOf(options), '--dir', directory], {
    stdio: ['ignore', stdio, stdio === 'inherit' ? 'inherit' : 'pipe'],
  });
  let said = '';
  child.stderr?.on('data', (chunk: Buffer) => {
    said += chunk.toString();
  });
  const onAbort = (): void => {
    child.kill('SIGINT');
  };
  signal?.addEventListener('abort', onAbort, { once: true });
  return new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('close', (code) => {
      signal?.removeEventListener('abort', onAbort);
      resolve({ exitCode: code ?? 1, said });
    });
  });
}

function introduction(options: DemoOptions, { machines, directory }: LabStatus): string {
  const { settle, bootSeconds, keys } = options;
  const count = (role: string): number => machines.filter((machine) => machine.role === role).length;
  return [
    `A lab of ${count('controlplane')} control planes and ${count('worker')} worker runs in ${directory}.`,
    'Its nodes are simulated, but their APIs, certificates and handshakes are real.',
    `To be quick, machines boot in ${bootSeconds} s and settles take ${settle.replace(/s$/, ' s')} (--settle); in production they take ${keys ? 'up to 65 minutes' : '120 s'}.`,
    'npm run test:real rotates real Talos Linux (it needs Linux, root and Go).',
    '',
    `Steady clients read and write through all API servers while ichor replaces ${keys ? 'both keys' : 'all nine secrets'}:`,
    `  ichor ${argumentsOf(options).join(' ')}`,
    '',
  ].join('\n');
}
