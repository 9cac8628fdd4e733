import { HANDOFF_ANNOTATION, handoffToken, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import type { Reconciled } from '../../engine/index.ts';
import type { ClusterView } from '../../operations/cluster-view.ts';
import { followOperation } from '../../operations/follow.ts';
import { acknowledge, offerCredentials } from '../../operations/handoff/handoff.ts';
import { checkWayBack } from '../../operations/handoff/way-back.ts';
import { createEvacuationHook } from '../../operations/hook/evacuation-hook.ts';
import { findOperation, resumeCommand } from '../../operations/operations.ts';
import type { Estimate } from '../../operations/plan/estimate.ts';
import { measuredDurations } from '../../operations/plan/measured.ts';
import { driveOperation, type RunOutcome } from '../../operations/run.ts';
import { hasTimedOut } from '../../operations/timed-out.ts';
import type { Settings } from '../../rotation/context.ts';
import { metricsOf } from '../../rotation/metrics.ts';
import { readHandOff } from '../../store/owner-steps.ts';
import type { Logger } from '../../telemetry/index.ts';
import { clusterHeading } from '../confirm.ts';
import { handOffLines, switchQuestion } from '../credentials/hand-off-text.ts';
import { switchedLines } from '../credentials/switched.ts';
import type { CliEnvironment } from '../environment.ts';
import { commandFor, type OpenedTarget, remedyCommands, runnerOf, type Suggesting } from '../open-target.ts';
import type { Output } from '../output.ts';
import { announcing } from '../progress/activity.ts';
import { createProgress } from '../progress/follow.ts';
import type { MetricsFile } from '../progress/metrics-file.ts';
import { createStepPrinter, stepOf } from '../progress/steps.ts';
import { isOwnersTurn } from './owners-turn.ts';
import { askToSwitch } from './switch-prompt.ts';

/** Everything that a run of an operation needs. */
export interface RunContext extends Suggesting {
  readonly environment: CliEnvironment;
  readonly output: Output;
  readonly cluster: OpenedTarget;
  readonly view: ClusterView;
  readonly log: Logger;
  /** Receives the metrics after each reconcile. Absent without `--metrics-file`. */
  readonly metrics?: MetricsFile | undefined;
  /** Wait at the hand-off until the user has switched to the new credentials. */
  readonly follow: boolean;
  /** Do not prompt. With `follow`, switch to the new credentials automatically. */
  readonly yes: boolean;
  readonly settings: Settings;
  /** Set if this process has just planned the operation. */
  readonly estimate?: Estimate | undefined;
}

/** Runs an operation, or follows it if the controller runs it. Shows its progress and performs the hand-off. */
export function runRotation(context: RunContext, name: string): Promise<RunOutcome> {
  return context.cluster.kind === 'controller' ? followController(context, name) : runHere(context, name);
}

/** How long a new operation may go unnoticed before the user is told to check the controller. */
const PICKUP_MS = 20_000;

const NO_CONTROLLER =
  'No controller has picked up this operation yet. Check that one is running and watches this namespace.';

function followController(context: RunContext, name: string): Promise<RunOutcome> {
  const { environment, output, cluster } = context;
  const { clock, interrupted: signal } = environment;
  const printStep = createStepPrinter(output, clock, remedyCommands(context, cluster, name));
  let warnAt = clock.monotonic() + PICKUP_MS;
  let isOffered = false;
  const stopsForApproval = approvalWatcher(context, (line) => output.say(line));
  async function onStatus(operation: TalosOperation): Promise<boolean> {
    const { metadata, status } = operation;
    printStep(stepOf(status));
    if (status.observedGeneration === 0 && clock.monotonic() >= warnAt) {
      // A controller writes no status until its start checks end, but it holds the cluster's Lease meanwhile.
      const runner = await runnerOf(cluster);
      const isTaken = runner !== undefined && 'controller' in runner && ![null, 'unknown'].includes(runner.controller);
      warnAt = isTaken ? clock.monotonic() + PICKUP_MS : Number.POSITIVE_INFINITY;
      if (!isTaken) output.say(NO_CONTROLLER);
    }
    if (stopsForApproval(operation) || (await stopsForOwner(context, operation, (line) => output.say(line))))
      return true;
    const isAcknowledged = metadata.annotations[HANDOFF_ANNOTATION] === handoffToken(status.caRotation);
    const isWaiting =
      status.stage === 'AwaitingCredentials' && !isAcknowledged && metadata.deletionTimestamp === undefined;
    if (!isWaiting || isOffered) return false;
    isOffered = true;
    return handOff(context, (line) => output.say(line), name);
  }
  return followOperation({ store: cluster.store, clock, signal, onStatus }, name);
}

/** Runs the engine in this process. Ctrl-C ends it between two effects. */
async function runHere(context: RunContext, name: string): Promise<RunOutcome> {
  const { environment, output, settings, log } = context;
  const { store, directory } = context.cluster;
  const { clock, interrupted } = environment;
  const connections = await environment.connections();
  const evacuation = createEvacuationHook({
    env: environment.env,
    directory,
    signal: interrupted,
  });
  const { rebootMs } = measuredDurations((await store.readAudit()).entries);
  const known = { ...context.estimate, settings, rebootMs };
  const progress = createProgress(output, clock, known, remedyCommands(context, context.cluster), environment.after);
  let isOffered = false;
  const stopsForApproval = approvalWatcher(context, (line) => progress.say(line));
  const onLeaving = (): void =>
    progress.say(
      hasTimedOut(interrupted)
        ? '--timeout has passed. Stopping after this step.'
        : 'Stopping after this step. Press Ctrl-C again to stop now, which is safe but may leave a node cordoned.',
    );
  interrupted.addEventListener('abort', onLeaving, { once: true });
  async function onLook(reconciled: Reconciled): Promise<boolean> {
    await context.metrics?.write(metricsOf(reconciled));
    progress.look(reconciled);
    if (stopsForApproval(reconciled.operation)) return true;
    if (await stopsForOwner(context, reconciled.operation, (line) => progress.say(line))) return true;
    const { decision } = reconciled;
    const isWaiting = decision.kind === 'wait' && decision.reason === 'AwaitingCredentials';
    if (!isWaiting || isOffered) return false;
    isOffered = true;
    // The live display must not be redrawn over a prompt.
    progress.end();
    return handOff(context, (line) => progress.say(line), name);
  }
  try {
    const { onEffect, onActivity } = progress;
    const ports = { clock, connections, store, evacuation, onEffect, onActivity, planned: context.estimate?.storage };
    const say = (line: string): void => progress.say(line);
    onActivity({ doing: 'reading the nodes' });
    return await driveOperation({ ports, settings, log, signal: interrupted, say, onLook }, name);
  } finally {
    interrupted.removeEventListener('abort', onLeaving);
    progress.end();
  }
}

/** Writes the new credentials, and switches to them if the user asked for that. Returns `true` to end the run. */
async function handOff(context: RunContext, say: (line: string) => void, name: string): Promise<boolean> {
  const { environment, view, cluster, output } = context;
  const { store, files } = cluster;
  const { clock, interrupted: signal } = environment;
  const tried = await announcing(environment, 'testing the new credentials', () =>
    offerCredentials({ store, view, clock, signal, say }, files),
  );
  if (output.verbose) for (const line of tried) say(`  ${line}`);
  const operation = await store.readOperation(name);
  const isUnattended = context.yes && context.follow;
  const outstanding = operation
    ? handOffLines(context, cluster, await readHandOff(store, operation), isUnattended ? 'switched' : 'offered')
    : [];
  if (!isUnattended) for (const line of outstanding) say(line);
  const answer = await wantsToSwitch(context, name);
  if (typeof answer === 'object') {
    say(answer.settled);
    return false;
  }
  if (!answer) {
    say(`To complete the hand-off, run: ${commandFor(context, cluster, 'cluster credentials --acknowledge')}`);
    return !context.follow;
  }
  await checkWayBack(store, await findOperation(store, name), remedyCommands(context, cluster));
  const lines = await switchedLines(cluster);
  await acknowledge(store, files, name);
  for (const line of [...lines, ...(isUnattended ? outstanding : [])]) say(line);
  return false;
}

async function wantsToSwitch(
  { environment: { ask, after }, cluster, view, follow, yes }: RunContext,
  name: string,
): ReturnType<typeof askToSwitch> {
  if (yes) return follow;
  if (ask === undefined) return false;
  const operation = await findOperation(cluster.store, name);
  const question = `${await clusterHeading(cluster, view)}: ${switchQuestion(operation)}`;
  return askToSwitch({ ask, after, store: cluster.store, question }, operation);
}

/**
 * Returns a function that says once how to approve a key rotation that waits for that. Without `--follow`, the function
 * then returns `true` to end the run, as a hand-off does.
 */
function approvalWatcher(
  context: RunContext,
  say: (line: string) => void,
): (operation: Pick<TalosOperation, 'metadata' | 'spec' | 'status'>) => boolean {
  const { follow, cluster } = context;
  let isSaid = false;
  return (operation) => {
    const { metadata, spec, status } = operation;
    const isWaiting = status.reason === 'WaitingApproval' && spec.keyRotation?.awaitApproval !== false;
    if (isSaid || !isWaiting || metadata.deletionTimestamp !== undefined) return false;
    isSaid = true;
    const command = commandFor(context, cluster, `${resumeCommand(operation).replace('ichor ', '')} --approve`);
    say(`To start using the new keys, ${follow ? 'press Ctrl-C and ' : ''}run: ${command}`);
    return !follow;
  };
}

async function stopsForOwner(
  context: RunContext,
  operation: TalosOperation,
  say: (line: string) => void,
): Promise<boolean> {
  const { follow, cluster } = context;
  if (follow || !(await isOwnersTurn(cluster.store, operation))) return false;
  if (cluster.kind === 'directory')
    say(`Then resume with: ${commandFor(context, cluster, resumeCommand(operation).replace('ichor ', ''))}`);
  return true;
}
