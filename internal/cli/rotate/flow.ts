import { resolve } from 'node:path';
import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import { checkLiveName } from '../../operations/cluster-name.ts';
import { type ClusterView, createClusterView } from '../../operations/cluster-view.ts';
import { type FinishOptions, finishCredentials, settleLeftovers } from '../../operations/handoff/finish.ts';
import { refreshTalosconfig } from '../../operations/handoff/refresh.ts';
import { retryHandoff } from '../../operations/handoff/retry.ts';
import { checkHook } from '../../operations/hook/evacuation-hook.ts';
import { changeSpec, operationName, operationUnderWay } from '../../operations/operations.ts';
import type { RunOutcome } from '../../operations/run.ts';
import { createSilentLogger, type Logger } from '../../telemetry/index.ts';
import { CliError } from '../cli-error.ts';
import { type Invocation, text } from '../command.ts';
import type { ExitName } from '../exit-codes.ts';
import { type OpenCluster, openCluster } from '../open-cluster.ts';
import { refuseOwnFile } from '../own-files.ts';
import { type MetricsFile, openMetricsFile } from '../progress/metrics-file.ts';
import type { Rotation, ShownPlan } from './rotation.ts';
import { runRotation } from './run.ts';
import { checkRecipients, checkSealing } from './sealing.ts';

/** Plans a rotation, asks for confirmation and runs it, or resumes the one in progress. */
export async function rotate(invocation: Invocation, rotation: Rotation): Promise<ExitName> {
  const { options, environment, output } = invocation;
  const { request, settings } = rotation;
  if (request.given.evacuationHook !== undefined) await checkHook(request.given.evacuationHook);
  const purpose = request.dryRun ? {} : { purpose: rotation.purpose };
  await using cluster = await openCluster(invocation, { ...purpose, bundle: true });
  await checkRecipients(options, cluster.store);
  await checkSealing(cluster.store);
  const connections = await environment.connections();
  using view = createClusterView({ store: cluster.store, connections, clock: environment.clock });
  const underWay = await operationUnderWay(cluster.store);
  if (request.dryRun) {
    if (underWay !== undefined) throw underWayError(underWay);
    await checkLiveName(invocation.argument, view);
    const plan = await showPlan(invocation, { cluster, view, rotation });
    const { value, text } = await plan.dryRun();
    await output.result({ plan: plan.value, blocked: plan.blocked ?? null, ...value }, text);
    return 'ok';
  }
  await checkNamedFiles(invocation, cluster.directory);
  const logFile = text(options, 'log');
  // Before anything is stored: a file that cannot be written is said while nothing has begun.
  const log = logFile === undefined ? createSilentLogger() : await openLog(environment, logFile);
  try {
    const metrics = await openMetrics(invocation);
    const begun =
      underWay === undefined
        ? await start(invocation, { cluster, view, rotation })
        : { operation: await resume(invocation, { operation: underWay, cluster, view, rotation }), plan: undefined };
    if (begun === undefined) return 'declined';
    const { operation, plan } = begun;
    const { yes, follow } = request;
    const context = { environment, output, cluster, view, log, metrics, yes, follow, settings };
    return await conclude(
      invocation,
      { cluster, view, rotation, plan },
      await runRotation(context, operation.metadata.name),
    );
  } finally {
    await log.close();
  }
}

/** What is named to be written beside the rotation must be no file that the rotation itself lives in. */
async function checkNamedFiles({ options, environment }: Invocation, directory: string): Promise<void> {
  for (const name of ['log', 'metricsFile']) {
    const file = text(options, name);
    if (file !== undefined) await refuseOwnFile(resolve(environment.workingDirectory, file), directory);
  }
}

async function openMetrics({ options, environment, output }: Invocation): Promise<MetricsFile | undefined> {
  const file = text(options, 'metricsFile');
  if (file === undefined) return undefined;
  return openMetricsFile(resolve(environment.workingDirectory, file), (line) => output.say(line));
}

async function openLog({ openLog: open }: Invocation['environment'], file: string): Promise<Logger> {
  try {
    return await open(file);
  } catch (cause) {
    const problem = cause instanceof Error ? cause.message : String(cause);
    throw new CliError('usage', `--log: ${file} cannot be written: ${problem}`, 'Nothing was done.', cause);
  }
}

function underWayError({ metadata, status }: TalosOperation): CliError {
  return new CliError(
    'refused',
    `the operation ${metadata.name} is under way (stage ${status.stage}); a dry run is about a rotation that has not begun`,
    `See where it stands: ichor operation explain ${metadata.name}`,
  );
}

interface Starting {
  readonly cluster: OpenCluster;
  readonly view: ClusterView;
  readonly rotation: Rotation;
}

async function showPlan(
  { environment, output }: Invocation,
  { cluster, view, rotation }: Starting,
): Promise<ShownPlan> {
  const plan = await rotation.plan({ store: cluster.store, view, clock: environment.clock });
  output.say(plan.text);
  return plan;
}

/** Shows the plan, asks, and stores the operation; nothing where the answer is no. */
async function start(
  invocation: Invocation,
  { cluster, view, rotation }: Starting,
): Promise<{ readonly operation: TalosOperation; readonly plan: unknown } | undefined> {
  const { environment, output } = invocation;
  const { store, files } = cluster;
  await checkLiveName(invocation.argument, view);
  const now = environment.clock.now();
  const settled = await settleLeftovers(cluster, now);
  if (settled !== undefined) output.say(`note: ${settled}`);
  const plan = await showPlan(invocation, { cluster, view, rotation });
  if (plan.blocked !== undefined) throw new CliError('refused', plan.blocked.message, plan.blocked.advice);
  if (!rotation.request.yes) {
    if (environment.ask === undefined) {
      throw new CliError(
        'declined',
        'nobody is there to confirm the plan',
        'Give --yes to start without a question. Nothing was changed.',
      );
    }
    if (!(await environment.ask.confirm('Start?'))) {
      output.say('nothing was changed');
      return undefined;
    }
  }
  const { bundle, record } = await store.readState();
  // Beside a record they may have been issued by its CAs, which secrets.yaml does not hold yet.
  const renewed = record === undefined ? await refreshTalosconfig({ files, bundle, now }) : undefined;
  if (renewed?.said !== undefined) output.say(`note: ${renewed.said}`);
  const { recommendation } = plan;
  const isAccepted =
    recommendation !== undefined && !rotation.request.yes && (await environment.ask?.confirm(recommendation.question));
  const created = await (isAccepted ? recommendation : plan).start(operationName(now, rotation.command));
  output.say(`operation ${created.metadata.name} (uid ${created.metadata.uid})`);
  return { operation: created, plan: plan.value };
}

/** Goes on with an operation that was interrupted; its targets were frozen when it began. */
async function resume(
  invocation: Invocation,
  { operation, cluster, view, rotation }: Starting & { readonly operation: TalosOperation },
): Promise<TalosOperation> {
  const { output, environment } = invocation;
  const { name, uid } = operation.metadata;
  const { stage } = operation.status;
  const targets = rotation.checkResumable(operation);
  if (operation.spec.paused) {
    throw new CliError(
      'refused',
      `the operation ${name} is paused in stage ${stage}`,
      `Let it go on: ichor operation continue ${name}`,
    );
  }
  const { clock, interrupted: signal } = environment;
  // A machine that restarts in the middle of the rotation is waited for, as the rotation itself would.
  const onWaiting = (error: Error): void => output.say(`waiting for the name of the cluster: ${error.message}`);
  await checkLiveName(invocation.argument, {
    clusterName: () => retryHandoff(() => view.clusterName(), { clock, signal, onWaiting }),
  });
  const changed = await changeSpec(cluster.store, name, rotation.request.given);
  output.say(`going on with the operation ${name} (uid ${uid}), stage ${stage}: ${targets.join(', ')}`);
  if (changed.spec.evacuationHook !== undefined) output.say(`evacuation hook: ${changed.spec.evacuationHook}`);
  return changed;
}

/** Says how it ended, and brings the credentials in the directory in line with that. */
async function conclude(
  { output, environment }: Invocation,
  { cluster, view, rotation, plan }: Starting & { readonly plan: unknown },
  outcome: RunOutcome,
): Promise<ExitName> {
  const { end, operation } = outcome;
  const { clock, interrupted } = environment;
  if (end === 'detached') {
    output.say('interrupted between two steps; the rotation stands safely. Run the same command again to go on');
    await output.result({ end, operation, plan }, '');
    return 'detached';
  }
  if (end === 'stopped') {
    await output.result({ end, operation, plan }, '');
    return 'handoff';
  }
  if (end === 'gone') {
    const settled = await settleLeftovers(cluster, clock.now());
    output.say(`the operation was deleted and the rotation abandoned${settled === undefined ? '' : `; ${settled}`}`);
    await output.result({ end }, '');
    return 'abandoned';
  }
  await tidyCredentials({
    files: cluster.files,
    store: cluster.store,
    view,
    clock,
    signal: interrupted,
    makeKubeconfig: false,
    say: (line) => output.say(line),
  });
  const summary = rotation.summary(outcome);
  await output.result({ end, operation, plan, ...summary.value }, summary.text);
  return 'ok';
}

/** The rotation is complete whatever comes of this: what is in the directory works, and can be brought up to date later. */
async function tidyCredentials(
  options: Omit<FinishOptions, 'onWaiting'> & { readonly say: (line: string) => void },
): Promise<void> {
  const { say } = options;
  try {
    const onWaiting = (error: Error): void => say(`waiting for the Kubernetes API: ${error.message}`);
    for (const line of await finishCredentials({ ...options, onWaiting })) say(line);
  } catch (error) {
    say(
      `the credentials in the directory could not be brought up to date: ${error instanceof Error ? error.message : String(error)}`,
    );
    say('They still work, and trust the old certificate authority as well. Run ichor cluster credentials.');
  }
}
