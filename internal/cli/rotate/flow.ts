import { type TalosOperation, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import { checkLeakOptions } from '../../operations/admission/options.ts';
import { secondLeakAdvice } from '../../operations/admission/rotation.ts';
import { checkAdmitted } from '../../operations/admission/ways-out.ts';
import { ClusterNameError, checkLiveName } from '../../operations/cluster-name.ts';
import { createClusterView } from '../../operations/cluster-view.ts';
import { checkCredentialFiles } from '../../operations/handoff/check-files.ts';
import { settleLeftovers } from '../../operations/handoff/finish.ts';
import { type Refreshed, refreshTalosconfig } from '../../operations/handoff/refresh.ts';
import { retryHandoff } from '../../operations/handoff/retry.ts';
import { guardAfterLeak } from '../../operations/leak-on-record.ts';
import { changeSpec, openResponse, operationUnderWay, settleAnnotation } from '../../operations/operations.ts';
import { dryRun } from '../../operations/plan/dry-run.ts';
import { planRotation, type RotationPlan } from '../../operations/plan/plan.ts';
import { policyForKey, withoutSharedKey } from '../../operations/policy/leak.ts';
import { operationToResume, runInTurn } from '../../operations/recovery/escalate.ts';
import { type RotateCommand, settingsOf } from '../../operations/request.ts';
import { resumedSpec, withImpliedTargets } from '../../operations/resume.ts';
import type { RunOutcome } from '../../operations/run.ts';
import { startOperation } from '../../operations/start.ts';
import { waitNotice } from '../../operations/wait-notice.ts';
import { newExclusionWarning } from '../../rotation/membership/exclusions.ts';
import { isLeakResponse } from '../../rotation/queue.ts';
import { isTrackedRefusal } from '../../store/directory/tracked-keys.ts';
import { createSilentLogger } from '../../telemetry/index.ts';
import { CliError } from '../cli-error.ts';
import { flag, type Invocation, text } from '../command.ts';
import { clusterHeading, confirm } from '../confirm.ts';
import { secondsOf } from '../duration.ts';
import type { ExitName } from '../exit-codes.ts';
import { wrap } from '../layout/wrap.ts';
import { commandFor, expectedName, type OpenedTarget, openTarget, remedyCommands } from '../open-target.ts';
import { announcing } from '../progress/activity.ts';
import { heightOf } from '../progress/live-area.ts';
import { requester } from '../requester.ts';
import { type SourceReader, sourceReader } from '../source/read.ts';
import { requestWithSource } from '../source/request.ts';
import { checkRunOptions } from './check-options.ts';
import { conclude, type Ending, renewCredentials } from './conclude.ts';
import {
  clearTheWay,
  declare,
  declareAndThrow,
  declareIfLocked,
  newOperationName,
  type Starting,
  widensLeak,
} from './declare.ts';
import { dryRunText } from './dry-run-text.ts';
import { replaceExpired } from './expired.ts';
import { afterInterim } from './interim.ts';
import { notDue } from './not-due.ts';
import { type Offer, offerBackup, offerDrain } from './offers.ts';
import { leaveKeyToPair } from './pair-leak.ts';
import { blockedJson, dryRunJson, planJson } from './plan-json.ts';
import { planText, recapText } from './plan-text.ts';
import { checkNewRequest, readRequest } from './request.ts';
import { type RunContext, runRotation } from './run.ts';
import { checkNamedFiles, openLog, openMetrics } from './run-files.ts';
import { checkSealing } from './sealing.ts';
import { staleCopiesFor } from './stale.ts';

/** Plans a rotation, asks for confirmation and runs it, or resumes the one in progress. */
export async function rotate(invocation: Invocation, command: RotateCommand): Promise<ExitName> {
  const read = sourceReader(invocation);
  const first = await rotateOnce(invocation, command, read);
  if (first !== 'interim') return first;
  invocation.output.say('The secrets of the lost rotation are gone. Starting the rotation to your bundle.');
  const options = { ...invocation.options, ifOlderThan: undefined };
  const second = await rotateOnce({ ...invocation, options }, command, read).catch(afterInterim);
  if (second !== 'interim') return second;
  throw new CliError('check-failed', 'the cluster does not have your bundle yet', 'Run the same command again.');
}

async function rotateOnce(invocation: Invocation, command: RotateCommand, read: SourceReader): Promise<Ending> {
  const { options, environment, output } = invocation;
  const { clock } = environment;
  const asked = readRequest(command, options, environment.workingDirectory);
  checkLeakOptions(asked);
  const age = text(options, 'ifOlderThan');
  const leastAgeMs = age === undefined ? 0 : secondsOf('--if-older-than', age) * 1_000;
  const isDryRun = flag(options, 'dryRun');
  await using cluster = await openTarget(invocation, {
    ...(!isDryRun && { purpose: 'rotating secrets' }),
    bundle: true,
  }).catch((error: unknown) => declareIfLocked(invocation, asked, error));
  const { store } = cluster;
  await checkRunOptions(invocation, cluster);
  await checkSealing(store);
  await clearTheWay(invocation, store, asked);
  using view = createClusterView({ store, connections: await environment.connections(), clock });
  const isOnlyKey = asked.rotation?.compromised && asked.targets?.join() === 'etcd-encryption';
  const policy = isOnlyKey ? await policyForKey(store) : undefined;
  if (policy !== undefined) return await leaveKeyToPair(invocation, { cluster, view }, policy);
  const [underWay, resumed] = [await operationUnderWay(store), await operationToResume(store, asked)];
  // After a leak, a pair's policy replaces the shared encryption key, so it is removed from the targets. The exception
  // is a rotation of that key that started before the cluster joined the pair.
  const hasKey = resumed !== undefined && targetsOfOperation(resumed).includes('etcd-encryption');
  const own = hasKey ? asked : await withoutSharedKey(store, asked);
  const refuse = (error: unknown): Promise<never> =>
    declareAndThrow(invocation, { cluster, view, request: own }, error);
  const replaced = await replaceExpired(invocation, {
    ...{ cluster, view, request: own },
    renew: () => renewCredentials(invocation, cluster, view),
  }).catch(refuse);
  if (replaced !== undefined) return replaced;
  const sourced = await requestWithSource(invocation, { cluster, read }, own, resumed).catch(refuse);
  if (sourced === undefined) return 'ok';
  const request = withImpliedTargets(sourced, resumed ?? underWay, (await store.readState()).lost);
  const starting = { cluster, view, request };
  const skipped = leastAgeMs > 0 && (await notDue(store, request, { now: clock.now(), leastAgeMs }));
  if (skipped) {
    await output.result(skipped.value, skipped.text);
    return 'ok';
  }
  if (isDryRun) {
    if (resumed !== undefined && (underWay !== undefined || request.targets === undefined))
      throw underWayError(invocation, cluster, resumed);
    return await showDryRun(invocation, starting);
  }
  await checkNamedFiles(invocation, cluster.directory);
  const logFile = text(options, 'log');
  // Open the log first, so that an unwritable file fails the command before the rotation starts.
  const log = logFile === undefined ? createSilentLogger() : await openLog(environment, logFile);
  try {
    const metrics = await openMetrics(invocation);
    const flags = { yes: flag(options, 'yes'), follow: flag(options, 'follow') };
    const context = {
      environment,
      output,
      options,
      commands: invocation.commands,
      cluster,
      view,
      log,
      metrics,
      ...flags,
      settings: settingsOf(request),
    };
    return await startOrResume(invocation, starting, context, resumed);
  } finally {
    await log.close();
  }
}

/** Exits as the real command would if that is refused, and with a failed check if the rotation would block later. */
async function showDryRun(invocation: Invocation, starting: Starting): Promise<ExitName> {
  const { environment, output } = invocation;
  const { cluster, view, request } = starting;
  await checkLiveName(expectedName(cluster, invocation), view);
  const { plan, json } = await showPlan(invocation, starting);
  const found = await announcing(environment, 'trying the changes in a dry run', () =>
    dryRun({ store: cluster.store, view, clock: environment.clock }, plan),
  );
  const value = { plan: json, blocked: blockedJson(plan, found), ...dryRunJson(request.command, plan, found) };
  await output.result(value, dryRunText(plan, found, output.verbose));
  if (plan.blocked !== undefined) return 'refused';
  return found.blocks.length === 0 ? 'ok' : 'check-failed';
}

/** Runs the operation in progress or a new one. */
async function startOrResume(
  invocation: Invocation,
  starting: Starting,
  context: RunContext,
  resumed: TalosOperation | undefined,
): Promise<Ending> {
  const { cluster, view, request } = starting;
  const { store } = cluster;
  const { clock } = context.environment;
  const begun = resumed
    ? { operation: await resume(invocation, starting, resumed), plan: undefined, estimate: undefined }
    : await start(invocation, starting);
  if (begun === undefined) return 'declined';
  const run = (name: string): Promise<RunOutcome> => runRotation({ ...context, estimate: begun.estimate }, name);
  if (cluster.kind === 'controller')
    return conclude(invocation, { ...starting, plan: begun.plan }, await run(begun.operation.metadata.name));
  const response = request.command === 'rotate' ? await openResponse(store) : undefined;
  const outcome = await runInTurn({ store, view, clock }, response ?? begun.operation, run, async ({ metadata }) => {
    await settleLeftovers(cluster, clock.now());
    context.output.say(`${metadata.name} has ended. Starting the rotation after the leak.`);
  });
  return conclude(invocation, { ...starting, plan: begun.plan }, outcome);
}

function underWayError(invocation: Invocation, cluster: OpenedTarget, { metadata, status }: TalosOperation): CliError {
  return new CliError(
    'refused',
    `the operation ${metadata.name} is in progress (stage ${status.stage}); a dry run is only possible before a rotation starts`,
    `To see its state, run: ${commandFor(invocation, cluster, `operation explain ${metadata.name}`)}`,
  );
}

async function showPlan(
  invocation: Invocation,
  { cluster, view, request }: Starting,
): Promise<{
  readonly plan: RotationPlan;
  readonly json: object;
  readonly heading: string;
  readonly annotations: Readonly<Record<string, string>>;
}> {
  const { environment, output, options } = invocation;
  const { clock } = environment;
  const { store, directory: credentialDirectory } = cluster;
  checkNewRequest(request);
  const say = (line: string): void => output.say(line);
  const commandText = remedyCommands(invocation, cluster);
  const plan = await announcing(environment, 'reading the nodes', (onActivity) =>
    planRotation(
      { store, view, clock, commandText, credentialDirectory, signal: environment.interrupted, say, onActivity },
      request,
      { isThorough: flag(options, 'dryRun'), signal: environment.interrupted },
    ),
  );
  const { clients } = plan;
  const { stages } = plan.value;
  if (stages.some(({ name }) => name === 'AwaitingCredentials')) await checkCredentialFiles(cluster.files);
  const {
    staleCopies,
    lines: staleLines,
    annotations,
  } = await staleCopiesFor('plan', invocation, cluster, { spec: plan.spec });
  const heading = await clusterHeading(cluster, view);
  const command = (words: string): string => commandFor(invocation, cluster, words);
  const shown = `${heading}\n${planText(plan, { verbose: output.verbose, clients, staleLines, command })}`;
  if (plan.ahead) output.say(`Operation ${plan.ahead.metadata.name} is in progress without --compromised.`);
  output.say(shown);
  const { isTerminal, columns, rows = Number.POSITIVE_INFINITY } = output.people;
  const prompts = isTerminal && !(flag(options, 'yes') || flag(options, 'dryRun') || plan.blocked);
  if (prompts && heightOf(`${wrap(shown, columns)}\n`, columns) > rows) output.say(`\n${recapText(plan)}`);
  const json = { ...planJson(request.command, plan), clients, access: plan.observation.access, staleCopies };
  return { plan, json, heading, annotations };
}

/** Shows the plan, asks, and stores the operation. Returns nothing if the user declines. */
async function start(
  invocation: Invocation,
  { cluster, view, request }: Starting,
): Promise<
  { readonly operation: TalosOperation; readonly plan: unknown; readonly estimate: RunContext['estimate'] } | undefined
> {
  const { environment, output } = invocation;
  const { store, files } = cluster;
  const starting = { cluster, view, request };
  await checkLiveName(expectedName(cluster, invocation), view).catch((error: unknown) =>
    error instanceof ClusterNameError ? Promise.reject(error) : declareAndThrow(invocation, starting, error),
  );
  const now = environment.clock.now();
  const isAlone = (await operationUnderWay(store)) === undefined;
  const settled = isAlone ? await settleLeftovers(cluster, now) : undefined;
  if (settled !== undefined) output.say(`note: ${settled}`);
  const name = newOperationName(starting, now);
  checkNewRequest(request);
  // Without --yes, only a prompt that the user declines keeps a leak from being recorded.
  const isConfirmed = flag(invocation.options, 'yes');
  const refuse = isConfirmed
    ? await declare(invocation, starting, name)
    : (error: unknown): Promise<never> => declareAndThrow(invocation, starting, error);
  const { plan, json, heading, annotations } = await showPlan(invocation, starting).catch(refuse);
  if (plan.blocked !== undefined)
    return refuse(new CliError('refused', plan.blocked.message, plan.blocked.advice, plan.blocked.cause));
  if (!(await confirm(invocation, heading, 'Start the rotation?'))) return undefined;
  if (!isConfirmed) await declare(invocation, starting, name);
  const offer: Offer = async (question) =>
    !flag(invocation.options, 'yes') &&
    (await environment.ask?.confirm(`${heading}: ${question}`, undefined, true)) === true;
  if (isAlone)
    await offerBackup(offer, plan, invocation, { store, view, clock: environment.clock, directory: cluster.directory });
  const { bundle, record } = await store.readState();
  // Do not renew the talosconfig if an earlier operation left a rotation record. It may have been issued by that
  // record's new CA, which the bundle lacks.
  const guard = guardAfterLeak({ store, view, clock: environment.clock });
  // The rotation does not depend on that file, so it starts even if git tracks it.
  const skip = (error: unknown): Pick<Refreshed, 'said'> => {
    if (!isTrackedRefusal(error)) throw error;
    return { said: `the talosconfig was not renewed, because git tracks it` };
  };
  const renewed =
    record === undefined ? await refreshTalosconfig({ files, bundle, now, guard }).catch(skip) : undefined;
  if (renewed?.said !== undefined) output.say(`note: ${renewed.said}`);
  const created = await startOperation(store, plan, name, {
    ...annotations,
    ...settleAnnotation(request.settleMs),
    'ichor.maesh.dev/requested-by': await requester(invocation, cluster),
  });
  output.say(`operation ${created.metadata.name} (uid ${created.metadata.uid})`);
  // An operation that runs first changes what the plan has found.
  return { operation: created, plan: json, estimate: isAlone ? plan.estimate : undefined };
}

/** Resumes the operation in progress. Its targets cannot change. */
async function resume(
  invocation: Invocation,
  { cluster, view, request }: Starting,
  operation: TalosOperation,
): Promise<TalosOperation> {
  const { output, environment } = invocation;
  const { name, uid } = operation.metadata;
  const { stage } = operation.status;
  const { clock, interrupted: signal } = environment;
  const commandText = remedyCommands(invocation, cluster);
  await announcing(environment, 'reading the nodes', () =>
    checkAdmitted({ kind: 'resume', operation, request }, { store: cluster.store, view, clock, commandText }),
  ).catch((error: unknown) =>
    widensLeak(request, operation)
      ? declareAndThrow(invocation, { cluster, view, request }, error)
      : Promise.reject(error),
  );
  // Retry the name check, because a control plane may be rebooting for this rotation.
  const onWaiting = waitNotice(clock, (line) => output.say(line), 'a control plane to confirm the cluster name');
  await checkLiveName(expectedName(cluster, invocation), {
    clusterName: () => retryHandoff(() => view.clusterName(), { clock, signal, onWaiting }),
  });
  output.say(await clusterHeading(cluster));
  const changed = await changeSpec(cluster.store, name, await resumedSpec(view, operation, request));
  await offerDrain(invocation, cluster, changed);
  output.say(`Resuming operation ${name} (uid ${uid}), stage ${stage}: ${targetsOfOperation(operation).join(', ')}`);
  const warning = newExclusionWarning(changed, request.given?.excludeNodes);
  if (warning !== undefined) output.say(warning);
  if (isLeakResponse(changed)) output.say(secondLeakAdvice(changed));
  if (changed.spec.evacuationHook !== undefined) output.say(`evacuation hook: ${changed.spec.evacuationHook}`);
  return changed;
}
