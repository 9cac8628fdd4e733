import { join, resolve } from 'node:path';
import { laneOn } from '../../lane/lane.ts';
import type { LaneReport } from '../../lane/model.ts';
import { problemWith } from '../../lane/options.ts';
import { checkLiveName } from '../../operations/cluster-name.ts';
import { createClusterView } from '../../operations/cluster-view.ts';
import { finishCredentials } from '../../operations/handoff/finish.ts';
import { hasUnfinishedRotation } from '../../operations/operations.ts';
import { CliError } from '../cli-error.ts';
import { flag, type Invocation, list, text } from '../command.ts';
import { clusterHeading } from '../confirm.ts';
import type { ExitName } from '../exit-codes.ts';
import { expectedName, type OpenedTarget, openTarget, refuseOptions } from '../open-target.ts';
import { laneTarget } from './lane-target.ts';

const EXITS: Readonly<Record<LaneReport['outcome'], ExitName>> = {
  passed: 'ok',
  failed: 'check-failed',
  incomplete: 'incomplete',
};

/** `ichor cluster verify` */
export async function verifyCluster(invocation: Invocation): Promise<ExitName> {
  return EXITS[(await runVerification(invocation)).outcome];
}

/** Runs the verification and prints its result. */
export async function runVerification(invocation: Invocation): Promise<LaneReport> {
  const { options, environment, output } = invocation;
  const { clock, ask, workingDirectory } = environment;
  const choices = {
    only: list(options, 'only'),
    powerOff: text(options, 'powerOff'),
    powerOn: text(options, 'powerOn'),
  };
  const problem = problemWith(choices);
  if (problem !== undefined) throw new CliError('usage', problem);
  // Do not prompt for a passphrase, because the `ichor` child processes under test could not prompt for it too.
  await using target = await openTarget(invocation, { bundle: false });
  const heading = await prepare(invocation, target);
  const stamp = new Date(clock.now()).toISOString().replaceAll(/[-:]/g, '').slice(0, 15);
  const [program = process.execPath, ...args] = environment.program;
  const { report, files } = await laneOn(laneTarget(invocation, target), {
    ...choices,
    yes: flag(options, 'yes'),
    killController: text(options, 'killController'),
    reports: resolve(workingDirectory, text(options, 'reports') ?? join(target.directory, `lane-${stamp}`)),
    command: [program, ...args],
    clock,
    ask: ask && ((question) => ask.confirm(`${heading}: ${question}`)),
    say: (line) => output.say(line),
  });
  await output.result({ ...report, files }, `${report.outcome}: ${files.join(', ')}`);
  return report;
}

/** Checks the cluster, makes sure that it has a local talosconfig, and returns its heading. */
async function prepare(invocation: Invocation, target: OpenedTarget): Promise<string> {
  const { options, environment, output } = invocation;
  const { store, files } = target;
  const { clock } = environment;
  if (target.kind === 'directory') refuseOptions(options, ['killController'], 'works only with the controller');
  if (await hasUnfinishedRotation(store)) {
    throw new CliError('refused', 'this cluster has an unfinished rotation', 'Finish or abort it first.');
  }
  using view = createClusterView({ store, connections: await environment.connections(), clock });
  await checkLiveName(expectedName(target, invocation), view);
  const heading = await clusterHeading(target, view);
  output.say(heading);
  if ((await files.read()).talosconfig === undefined || target.kind === 'controller') {
    const onWaiting = (error: Error): void => output.say(`waiting for the Kubernetes API: ${error.message}`);
    for (const line of await finishCredentials({ store, files, view, clock, makeKubeconfig: false, onWaiting }))
      output.say(line);
  }
  return heading;
}
