import { basename, dirname, join, resolve } from 'node:path';
import { adviceText, isAtLeast } from '../../../api/v1alpha1/index.ts';
import { shellQuote } from '../../../pkg/files/index.ts';
import { laneOn } from '../../lane/lane.ts';
import type { LaneCluster, LaneReport } from '../../lane/model.ts';
import { problemWith } from '../../lane/options.ts';
import { STEPS } from '../../lane/steps/index.ts';
import { type Asking, factsOf } from '../../operations/admission/facts.ts';
import { toEnd } from '../../operations/admission/steps.ts';
import { trackedKeysRefusal } from '../../operations/admission/tracked-keys.ts';
import { refusalError } from '../../operations/admission/ways-out.ts';
import { checkLiveName } from '../../operations/cluster-name.ts';
import { createClusterView } from '../../operations/cluster-view.ts';
import { finishCredentials } from '../../operations/handoff/finish.ts';
import { draftOperation, hasUnfinishedRotation, operationUnderWay } from '../../operations/operations.ts';
import { specOf } from '../../operations/request.ts';
import { waitNotice } from '../../operations/wait-notice.ts';
import { removesCopy } from '../../rotation/owner-steps/afterwards.ts';
import { hasHandoff } from '../../rotation/owner-steps/before-switch.ts';
import { BACKUP_PATTERNS, keepOutOfGit } from '../../store/directory/git-guard.ts';
import { mergesCredentials, unexportedName } from '../../store/owner-steps.ts';
import { CliError } from '../cli-error.ts';
import { flag, type Invocation, list, text } from '../command.ts';
import { clusterHeading, clusterIdentity } from '../confirm.ts';
import type { ExitName } from '../exit-codes.ts';
import {
  commandFor,
  expectedName,
  type OpenedTarget,
  openTarget,
  refuseOptions,
  remedyCommands,
} from '../open-target.ts';
import { warnIfOutdated } from '../outdated-bundle.ts';
import { section } from '../rotate/plan-text.ts';
import { storeCommandFor } from '../rotate/suggest.ts';
import { withShellLines } from '../workloads-text.ts';
import { laneTarget } from './lane-target.ts';
import { createRelay, resultText } from './text.ts';

const EXITS: Readonly<Record<LaneReport['outcome'], ExitName>> = {
  passed: 'ok',
  failed: 'check-failed',
  incomplete: 'incomplete',
};

/** `ichor cluster verify` */
export async function verifyCluster(invocation: Invocation): Promise<ExitName> {
  const { outcome } = await runVerification(invocation);
  return outcome === 'incomplete' && invocation.environment.interrupted.aborted ? 'detached' : EXITS[outcome];
}

/** Runs the verification and prints its result. */
async function runVerification(invocation: Invocation): Promise<LaneReport> {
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
  if (target.kind === 'directory') await warnIfOutdated(invocation, target.store);
  const { heading, cluster } = await prepare(invocation, target);
  const { interrupted } = environment;
  interrupted.addEventListener('abort', () => output.say('Stopping and cleaning up. A second Ctrl-C skips that.'));
  const stamp = new Date(clock.now()).toISOString().replaceAll(/[-:]/g, '').slice(0, 15);
  const [program = process.execPath, ...args] = environment.program;
  const earlier = new Set((await target.store.listOperations()).map(({ metadata }) => metadata.uid));
  if (output.notices) output.notices.standing = 'for the current step';
  const { report, files } = await laneOn(laneTarget(invocation, target), {
    ...choices,
    cluster,
    interrupted,
    yes: flag(options, 'yes'),
    reboots: text(options, 'reboots'),
    killController: text(options, 'killController'),
    reports: resolve(workingDirectory, text(options, 'reports') ?? join(target.directory, `lane-${stamp}`)),
    guardSnapshot: (path) => keepOutOfGit(dirname(path), { named: BACKUP_PATTERNS, plain: [basename(path)] }),
    command: [program, ...args],
    clock,
    ask: ask && ((question) => ask.confirm(`${heading}: ${question}`)),
    say: (line) => output.say(line),
    onProgress: createRelay(output),
  }).catch(async (error: unknown) => {
    // The first error is the one to report.
    await adviseOnUnfinished(invocation, target).catch(() => undefined);
    throw error;
  });
  await output.result({ ...report, files }, resultText(report, files));
  for (const line of section('Next steps:', await nextSteps(invocation, target, earlier))) output.say(line);
  await adviseOnUnfinished(invocation, target);
  return report;
}

/** The way back into the cluster after the test rotations, which are those that are not among the `earlier` ones. */
async function nextSteps(
  invocation: Invocation,
  target: OpenedTarget,
  earlier: ReadonlySet<string>,
): Promise<string[]> {
  const { store, files } = target;
  const tests = (await store.listOperations()).filter(({ metadata }) => !earlier.has(metadata.uid));
  const isSwitched = tests.some((each) => hasHandoff(each) && isAtLeast(each.status.stage, 'Issuing'));
  const useNew = (await mergesCredentials(store))
    ? commandFor(invocation, target, 'cluster credentials --merge')
    : `export TALOSCONFIG=${shellQuote(files.path('talosconfig'))} KUBECONFIG=${shellQuote(files.path('kubeconfig'))}`;
  return [
    ...(isSwitched ? [withShellLines('talosctl and kubectl need the new credentials:', [useNew])] : []),
    ...(tests.some(({ status }) => status.phase === 'Completed')
      ? [
          `Back up the new bundle${removesCopy(await unexportedName(store))}: ${storeCommandFor(invocation, target, 'cluster bundle-export')}`,
          'Regenerate saved machine configs. An old config would restore the old secrets.',
        ]
      : []),
  ];
}

/** A test rotation that was cut short is the user's to end, because a rollback may reboot nodes too. */
async function adviseOnUnfinished(invocation: Invocation, target: OpenedTarget): Promise<void> {
  const operation = await operationUnderWay(target.store);
  if (operation === undefined) return;
  const remedies = toEnd(target, operation).map(({ advice }) => advice);
  const advice = adviceText({ reason: operation.status.reason, remedies }, remedyCommands(invocation, target));
  invocation.output.say(`The test rotation is unfinished. ${advice}`);
}

/** Checks the cluster, makes sure that it has a local talosconfig, and returns its names. */
async function prepare(
  invocation: Invocation,
  target: OpenedTarget,
): Promise<{ readonly heading: string; readonly cluster: LaneCluster }> {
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
  await refuseTrackedKeys({ store, view, clock }, list(options, 'only'));
  if ((await files.read()).talosconfig === undefined || target.kind === 'controller') {
    const onWaiting = waitNotice(clock, (line) => output.say(line));
    for (const line of await finishCredentials({ store, files, view, clock, makeKubeconfig: false, onWaiting }))
      output.say(line);
  }
  return { heading, cluster: await clusterIdentity(target, view) };
}

/** Refuses at once what would stop a test rotation. Each changes the bundle, and a whole run has a hand-off. */
async function refuseTrackedKeys(cluster: Asking, only: readonly string[] | undefined): Promise<void> {
  if (only && !STEPS.some(({ id, disturbs }) => disturbs && only.includes(id))) return;
  const spec = specOf({ command: 'rotate', targets: [only === undefined ? 'talos' : 'etcd'], rotation: {}, given: {} });
  const [facts, operation] = [factsOf(cluster), draftOperation(spec, cluster.clock.now())];
  const refusal = await trackedKeysRefusal(facts, operation);
  if (refusal !== undefined) throw await refusalError({ kind: 'rotate', operation }, refusal, facts);
}
