import { spawn } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { SecretsBundle } from '../../pkg/bundle/index.ts';
import { makeFolder } from '../../pkg/files/index.ts';
import { createConnections, type ProxyFor, type ReadContext } from './connections.ts';
import { createIchor } from './ichor.ts';
import type { LaneCluster, LaneContext, LaneReport, Power, Step } from './model.ts';
import type { LaneOptions } from './options.ts';
import { createReadings, listMachines } from './read-cluster.ts';
import { assertNoSecrets, reportText } from './report.ts';
import { runLane } from './run.ts';
import { STEPS } from './steps/index.ts';

/** The cluster to verify, wherever its state is stored. */
export interface LaneTarget
  extends Pick<LaneContext, 'acceptLosses' | 'audit' | 'bundle' | 'changeEndpoints' | 'operations' | 'setPaused'> {
  readonly kind: 'directory' | 'controller';
  /** The arguments that make `ichor` work on this cluster. */
  readonly selection: readonly string[];
  readonly readContext: ReadContext;
  readonly readProxies: () => Promise<ProxyFor>;
}

/** The options for one run of the lane, which is the series of test rotations behind `ichor cluster verify`. */
export interface LaneRun
  extends Pick<LaneContext, 'reports' | 'guardSnapshot' | 'ask' | 'say' | 'clock' | 'interrupted' | 'reboots'>,
    LaneOptions {
  readonly yes: boolean;
  readonly cluster: LaneCluster;
  /** The command that starts the `ichor` under test. */
  readonly command: readonly [string, ...string[]];
  /** Receives each progress line of a test rotation. */
  readonly onProgress: (line: string) => void;
  /** A shell command that kills the controller. */
  readonly killController: string | undefined;
}

/** Runs the test rotations on a cluster. Returns the report and the files that it was written to. */
export async function laneOn(
  target: LaneTarget,
  run: LaneRun,
): Promise<{ readonly report: LaneReport; readonly files: readonly string[] }> {
  const { acceptLosses, audit, bundle, changeEndpoints, operations, setPaused, selection, readContext } = target;
  const { reports, ask, say, clock, command, killController, cluster, interrupted } = run;
  const secrets = [await bundle()];
  await makeFolder(reports);
  using connections = createConnections(readContext, clock, await target.readProxies());
  const machines = await listMachines((await readContext()).endpoints, connections);
  const kill = killController === undefined ? undefined : () => shell(killController, 'controller');
  const context: LaneContext = {
    reports,
    guardSnapshot: run.guardSnapshot,
    machines,
    readings: createReadings(machines, connections, clock),
    ichor: createIchor({ command, selection, interrupted, onProgress: run.onProgress }),
    interrupted,
    controller: target.kind === 'controller' ? { kill } : undefined,
    clock,
    acceptLosses,
    audit,
    bundle,
    changeEndpoints,
    operations,
    setPaused,
    reboots: run.reboots,
    power: powerOf(run),
    ask,
    say,
    memory: {},
  };
  const report = await runLane({
    context,
    cluster,
    steps: STEPS.filter((step) => run.only?.includes(step.id) ?? true),
    ichorVersion: await versionOf(command),
    consent: async (step) => run.yes || (ask !== undefined && (await ask(questionFor(step)))),
  });
  secrets.push(await bundle());
  return { report, files: await writeReport(report, reports, secrets) };
}

async function writeReport(
  report: LaneReport,
  folder: string,
  bundles: readonly SecretsBundle[],
): Promise<readonly string[]> {
  const texts = { 'report.json': `${JSON.stringify(report, null, 2)}\n`, 'report.md': reportText(report) };
  const secrets = bundles.flatMap((each) => [each.clusterSecret, each.bootstrapToken, each.trustdToken]);
  const files: string[] = [];
  for (const [name, text] of Object.entries(texts)) {
    assertNoSecrets(
      text,
      secrets.map((secret) => secret.expose()),
    );
    const path = join(folder, name);
    await writeFile(path, text, { mode: 0o600 });
    files.push(path);
  }
  return files;
}

function questionFor(step: Step): string {
  return `${step.id}: ${step.title}. It ${step.disturbs}. Continue?`;
}

function powerOf({ powerOff, powerOn }: LaneRun): Power | undefined {
  if (powerOff === undefined || powerOn === undefined) return undefined;
  return { off: (machine) => shell(powerOff, machine), on: (machine) => shell(powerOn, machine) };
}

/** Runs a user's shell command with the node's name as `$1`. Its output goes to this process's standard error. */
function shell(command: string, machine: string): Promise<void> {
  return new Promise((done, failed) => {
    const child = spawn('sh', ['-c', command, 'lane', machine], { stdio: ['ignore', process.stderr, 'inherit'] });
    child.on('error', failed);
    child.on('close', (code) =>
      code === 0 ? done() : failed(new Error(`"${command}" for ${machine} exited with code ${code}`)),
    );
  });
}

async function versionOf(command: readonly [string, ...string[]]): Promise<string> {
  const [program, ...first] = command;
  return new Promise((done, failed) => {
    const child = spawn(program, [...first, 'version'], { stdio: ['ignore', 'pipe', 'ignore'] });
    let text = '';
    child.stdout.setEncoding('utf8').on('data', (chunk: string) => {
      text += chunk;
    });
    child.on('error', (cause) => failed(new Error(`cannot run ${program}: ${cause.message}`, { cause })));
    child.on('close', () => done(text.trim().replace(/^ichor /, '')));
  });
}
