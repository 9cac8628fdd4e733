import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import { checkAdmitted } from '../../operations/admission/ways-out.ts';
import { checkLiveName } from '../../operations/cluster-name.ts';
import { type ClusterView, createClusterView } from '../../operations/cluster-view.ts';
import { currentHandOff } from '../../operations/handoff/current.ts';
import { finishCredentials, settleLeftovers } from '../../operations/handoff/finish.ts';
import { acknowledge, offerCredentials } from '../../operations/handoff/handoff.ts';
import { type MergedFile, mergeIntoHome, planMerge } from '../../operations/handoff/merge.ts';
import { credentialStanding } from '../../operations/handoff/standing.ts';
import { checkWayBack } from '../../operations/handoff/way-back.ts';
import { findOperation, nextOf, operationUnderWay } from '../../operations/operations.ts';
import { formerEndpoints } from '../../operations/restore/present.ts';
import { restoreBundle } from '../../operations/restore/restore.ts';
import { stillOutdated } from '../../operations/restore/still-outdated.ts';
import { waitNotice } from '../../operations/wait-notice.ts';
import { trackedWarnings } from '../../store/directory/tracked-keys.ts';
import { knownCas } from '../../store/index.ts';
import { CliError } from '../cli-error.ts';
import { flag, type Invocation, list } from '../command.ts';
import { clusterHeading } from '../confirm.ts';
import type { ExitName } from '../exit-codes.ts';
import {
  commandFor,
  directoryOptions,
  expectedName,
  mayReadKeys,
  type OpenedTarget,
  openTarget,
  remedyCommands,
  runnerOf,
} from '../open-target.ts';
import { printLine } from '../output.ts';
import { readerAdvice } from '../readers.ts';
import { acknowledgeOnly } from './acknowledge-only.ts';
import { handOffLines, switchQuestion } from './hand-off-text.ts';
import { switchedLines } from './switched.ts';
import { checkGivenEndpoints } from './unsaved-endpoints.ts';

/** `ichor cluster credentials` */
export async function showCredentials(invocation: Invocation): Promise<ExitName> {
  const { options, environment, output } = invocation;
  await using cluster = await openTarget(invocation, { bundle: true, restores: true });
  if (cluster.kind === 'controller' && flag(options, 'acknowledge') && !(await mayReadKeys(cluster)))
    return await acknowledgeOnly(invocation, cluster);
  const connections = await environment.connections();
  using view = createClusterView({
    store: cluster.store,
    connections,
    clock: environment.clock,
    endpoints: list(options, 'endpoint') ?? (await formerEndpoints(cluster.store)),
  });
  const restoredFrom = await restore(invocation, { cluster, view });
  await checkLiveName(expectedName(cluster, invocation), view);
  await checkGivenEndpoints(invocation, cluster, view);
  const operation = await operationUnderWay(cluster.store);
  const acknowledging = flag(options, 'acknowledge');
  const action = acknowledging ? 'acknowledge' : flag(options, 'merge') ? 'merge' : 'renew';
  const commandText = remedyCommands(invocation, cluster);
  await checkAdmitted(
    { kind: 'credentials', action, operation },
    { store: cluster.store, view, clock: environment.clock, commandText },
  );
  if (restoredFrom === undefined) await warnIfStillOutdated(invocation, { cluster, view });
  const { record } = await cluster.store.readState();
  let next: string | undefined;
  if (operation?.status.stage === 'AwaitingCredentials') {
    next = await handOver(invocation, { cluster, view }, operation);
    if (next === undefined) return 'declined';
  } else if (record !== undefined || (operation !== undefined && operation.status.stage !== 'Pending')) {
    // Do not reissue credentials from secrets.yaml during a rotation: the user's may come from new CAs that it lacks.
    const why =
      operation === undefined
        ? 'rotation.yaml holds the new CAs of an unfinished rotation (resume it with ichor cluster rotate-ca)'
        : `the operation ${operation.metadata.name} is in stage ${operation.status.stage}`;
    output.say(`${why}; the credentials were not changed`);
  } else {
    await bringUpToDate(invocation, { cluster, view });
  }
  await report(invocation, { cluster, view }, acknowledging && next !== undefined, restoredFrom);
  const written = [
    restoredFrom && cluster.store.kept?.bundlePath,
    cluster.files.path('talosconfig'),
    cluster.files.path('kubeconfig'),
  ];
  for (const warning of await trackedWarnings(written)) output.say(warning);
  if (next !== undefined) output.say(next);
  return 'ok';
}

interface Opened {
  readonly cluster: OpenedTarget;
  readonly view: ClusterView;
}

/** Restores a bundle that was overwritten, and returns the file that had its keys. */
async function restore(invocation: Invocation, { cluster, view }: Opened): Promise<string | undefined> {
  const { environment, output } = invocation;
  const context = { store: cluster.store, view, clock: environment.clock };
  const restored = await restoreBundle(context, expectedName(cluster, invocation));
  if (restored === undefined) return undefined;
  const { warnings, steps } = await readerAdvice(invocation, cluster);
  for (const line of [...restored.lines, ...warnings, ...steps]) output.say(line);
  return restored.from;
}

/** The credentials may work although other secrets are old, so this never fails the command. */
async function warnIfStillOutdated(invocation: Invocation, { cluster, view }: Opened): Promise<void> {
  const { clock, stderr } = invocation.environment;
  const problem = await stillOutdated({ store: cluster.store, view, clock }).catch(() => undefined);
  if (problem === undefined) return;
  const status = commandFor(invocation, cluster, 'cluster status');
  printLine(
    stderr,
    `warning: ${problem}. Ichor found no file to restore the bundle from. For the next step, run: ${status}`,
  );
}

/**
 * Writes the new credentials as `*.new`. With `--acknowledge`, also switches to them and acknowledges the hand-off.
 * Returns the text that says what to do next, or `undefined` if the user declined.
 */
async function handOver(
  invocation: Invocation,
  { cluster, view }: Opened,
  waiting: TalosOperation,
): Promise<string | undefined> {
  const { environment, options, output } = invocation;
  const { clock, interrupted } = environment;
  const say = (line: string): void => output.say(line);
  const tried = await offerCredentials({ store: cluster.store, view, clock, signal: interrupted, say }, cluster.files);
  const handOff = await currentHandOff({ store: cluster.store, view }, waiting);
  const steps = handOffLines(invocation, cluster, handOff);
  if (!flag(options, 'acknowledge')) {
    for (const line of tried) say(line);
    return [
      ...steps,
      `To complete the hand-off, run: ${commandFor(invocation, cluster, 'cluster credentials --acknowledge')}`,
    ].join('\n');
  }
  await checkWayBack(
    cluster.store,
    await findOperation(cluster.store, waiting.metadata.name),
    remedyCommands(invocation, cluster),
  );
  if (flag(options, 'merge')) await checkMerge(invocation, cluster);
  const ask = flag(options, 'yes') ? undefined : environment.ask;
  if (ask) say(steps.join('\n'));
  if (ask && !(await ask.confirm(`${await clusterHeading(cluster, view)}: ${switchQuestion(waiting)}`))) {
    say('The hand-off is not complete. Run the same command when you are ready.');
    return undefined;
  }
  const lines = await switchedLines(cluster, flag(options, 'merge'));
  const operation = await acknowledge(cluster.store, cluster.files, waiting.metadata.name);
  for (const line of lines) say(line);
  if (!ask) say(handOffLines(invocation, cluster, handOff, 'switched').join('\n'));
  const selection = directoryOptions(
    invocation,
    cluster,
    operation.spec.paused ? 'operation resume' : 'cluster rotate',
  );
  return `operation ${operation.metadata.name}: ${nextOf(operation, await runnerOf(cluster), selection)}`;
}

/** Refuses a merge before the hand-off is complete, while the user's own kubeconfig still works. */
async function checkMerge({ environment }: Invocation, { store, files }: OpenedTarget): Promise<void> {
  const { homeDirectory, env } = environment;
  const { talosconfig = '', kubeconfig = '' } = await files.readNew();
  await planMerge(homeDirectory, { talosconfig, kubeconfig }, await knownCas(store), env);
}

async function bringUpToDate({ environment, output }: Invocation, { cluster, view }: Opened): Promise<void> {
  const { clock, interrupted } = environment;
  const settled = await settleLeftovers(cluster, clock.now());
  if (settled !== undefined) output.say(settled);
  const done = await finishCredentials({
    files: cluster.files,
    store: cluster.store,
    view,
    clock,
    signal: interrupted,
    makeKubeconfig: true,
    onWaiting: waitNotice(clock, (line) => output.say(line)),
  });
  for (const line of done) output.say(line);
}

/** Merges the credentials if requested, and prints the state of each file unless the switch has just named them. */
async function report(
  { options, environment, output }: Invocation,
  { cluster }: Opened,
  isSwitched: boolean,
  restoredFrom: string | undefined,
): Promise<void> {
  const { files } = cluster;
  const state = await cluster.store.readState();
  const { talosconfig, kubeconfig } = await files.read();
  let merged: MergedFile[] = [];
  if (flag(options, 'merge')) {
    if (talosconfig === undefined || kubeconfig === undefined) {
      throw new CliError(
        'refused',
        `${cluster.directory} does not hold both talosconfig and kubeconfig yet; nothing was merged`,
        'Complete the hand-off first with --acknowledge.',
      );
    }
    const known = await knownCas(cluster.store);
    merged = await mergeIntoHome(environment.homeDirectory, { talosconfig, kubeconfig }, known, environment.env);
  }
  const standing = await credentialStanding(files, state, environment.clock.now());
  const lines = [
    ...(isSwitched ? [] : standing).map((each) => `${files.path(each.file)}: ${each.standing}`),
    ...merged.flatMap(({ path, context, before, outdated }) => [
      `merged into ${path}; the current context is now ${context}${before === undefined ? '' : ` (it was ${before})`}`,
      ...(outdated === undefined
        ? []
        : [
            `warning: these contexts still use the old CA, and ${state.record === undefined ? 'no longer work' : 'stop working in this rotation'}: ${outdated.join(', ')}. Use ${context} instead, or give them new certificates.`,
          ]),
    ]),
  ];
  await output.result({ directory: cluster.directory, files: standing, merged, restoredFrom }, lines.join('\n'));
}
