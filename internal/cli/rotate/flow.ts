import { hostname } from 'node:os';
import { resolve } from 'node:path';
import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import { whoAmI } from '../../../pkg/kube/index.ts';
import { checkLiveName } from '../../operations/cluster-name.ts';
import { type ClusterView, createClusterView } from '../../operations/cluster-view.ts';
import { checkCredentialFiles } from '../../operations/handoff/check-files.ts';
import { type FinishOptions, finishCredentials, settleLeftovers } from '../../operations/handoff/finish.ts';
import { refreshTalosconfig } from '../../operations/handoff/refresh.ts';
import { retryHandoff } from '../../operations/handoff/retry.ts';
import { changeSpec, operationName, operationUnderWay } from '../../operations/operations.ts';
import type { RunOutcome } from '../../operations/run.ts';
import { newExclusionWarning } from '../../rotation/excluded.ts';
import { createSilentLogger, type Logger } from '../../telemetry/index.ts';
import { CliError } from '../cli-error.ts';
import { type Invocation, text } from '../command.ts';
import { clusterHeading, confirm } from '../confirm.ts';
import type { ExitName } from '../exit-codes.ts';
import { commandFor, expectedName, openTarget, type Target } from '../open-target.ts';
import { refuseOwnFile } from '../own-files.ts';
import { type MetricsFile, openMetricsFile } from '../progress/metrics-file.ts';
import { checkRunOptions } from './check-options.ts';
import { withClients, withLeakFindings } from './clients.ts';
import type { Rotation, ShownPlan } from './rotation.ts';
import { runRotation } from './run.ts';
import { checkSealing } from './sealing.ts';
import { withStaleCopies } from './stale.ts';
import { storeCommandFor } from './suggest.ts';

/** Plans a rotation, asks for confirmation and runs it, or resumes the one in progress. */
export async function rotate(invocation: Invocation, rotation: Rotation): Promise<ExitName> {
  const { options, environment, output } = invocation;
  const { request, settings } = rotation;
  const purpose = request.dryRun ? {} : { purpose: rotation.purpose };
  await using cluster = await openTarget(invocation, { ...purpose, bundle: true });
  await checkRunOptions(invocation, cluster);
  await checkSealing(cluster.store);
  const connections = await environment.connections();
  using view = createClusterView({ store: cluster.store, connections, clock: environment.clock });
  const underWay = await operationUnderWay(cluster.store);
  const notDue = underWay
    ? undefined
    : await rotation.notDue?.({ store: cluster.store, view, clock: environment.clock });
  if (notDue !== undefined) {
    await output.result(notDue.value, notDue.text);
    return 'ok';
  }
  if (request.dryRun) {
    if (underWay !== undefined) throw underWayError(invocation, cluster, underWay);
    await checkLiveName(expectedName(cluster, invocation), view);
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
    const context = { environment, output, options, cluster, view, log, metrics, yes, follow, settings };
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
    throw new CliError('usage', `--log: ${file} cannot be written: ${problem}`, 'Nothing was changed.', cause);
  }
}

function underWayError(invocation: Invocation, cluster: Target, { metadata, status }: TalosOperation): CliError {
  return new CliError(
    'refused',
    `the operation ${metadata.name} is in progress (stage ${status.stage}); a dry run is only possible before a rotation starts`,
    `To see its state, run: ${commandFor(invocation, cluster, `operation explain ${metadata.name}`)}`,
  );
}

interface Starting {
  readonly cluster: Target;
  readonly view: ClusterView;
  readonly rotation: Rotation;
}

async function showPlan(
  { environment, output, options }: Invocation,
  { cluster, view, rotation }: Starting,
): Promise<ShownPlan & { readonly heading: string }> {
  const planned = await rotation.plan({ store: cluster.store, view, clock: environment.clock });
  if (planned.hasHandoff) await checkCredentialFiles(cluster.files);
  const plan = await withStaleCopies(
    await withClients(planned, { environment }, { view, rotation }),
    'plan',
    { options },
    cluster,
  );
  const heading = await clusterHeading(cluster, view);
  output.say(`${heading}\n${plan.text}`);
  return { ...plan, heading };
}

/** Shows the plan, asks, and stores the operation; nothing where the answer is no. */
async function start(
  invocation: Invocation,
  { cluster, view, rotation }: Starting,
): Promise<{ readonly operation: TalosOperation; readonly plan: unknown } | undefined> {
  const { environment, output } = invocation;
  const { store, files } = cluster;
  await checkLiveName(expectedName(cluster, invocation), view);
  const now = environment.clock.now();
  const settled = await settleLeftovers(cluster, now);
  if (settled !== undefined) output.say(`note: ${settled}`);
  const plan = await showPlan(invocation, { cluster, view, rotation });
  if (plan.blocked !== undefined) throw new CliError('refused', plan.blocked.message, plan.blocked.advice);
  if (!(await confirm(invocation, plan.heading, 'Start the rotation?'))) return undefined;
  const { bundle, record } = await store.readState();
  // Beside a record they may have been issued by its CAs, which secrets.yaml does not hold yet.
  const renewed = record === undefined ? await refreshTalosconfig({ files, bundle, now }) : undefined;
  if (renewed?.said !== undefined) output.say(`note: ${renewed.said}`);
  // TalosOperations share a namespace with those of other clusters, and a name has at most 63 characters.
  const prefix = cluster.kind === 'controller' ? `${cluster.store.name.slice(0, 36)}-` : '';
  const { recommendation } = plan;
  const isAccepted =
    recommendation !== undefined &&
    !rotation.request.yes &&
    (await environment.ask?.confirm(`${plan.heading}: ${recommendation.question}`));
  const created = await (isAccepted ? recommendation : plan).start(operationName(now, prefix + rotation.command), {
    'ichor.maesh.dev/requested-by': await requester(invocation, cluster),
  });
  output.say(`operation ${created.metadata.name} (uid ${created.metadata.uid})`);
  return { operation: created, plan: plan.value };
}

/** The Kubernetes user for a TalosCluster, otherwise `user@host`. The report of the operation shows it. */
export async function requester({ environment: { env } }: Invocation, cluster: Target): Promise<string> {
  const known = cluster.kind === 'controller' ? await whoAmI(cluster.client).catch(() => undefined) : undefined;
  return known?.user ?? `${env.USER ?? env.LOGNAME ?? 'unknown'}@${hostname()}`;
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
      `Resume it with: ${storeCommandFor(invocation, cluster, `operation resume ${name}`)}`,
    );
  }
  const { clock, interrupted: signal } = environment;
  // A machine that restarts in the middle of the rotation is waited for, as the rotation itself would.
  const onWaiting = (error: Error): void =>
    output.say(`waiting for a control plane to confirm the cluster name: ${error.message}`);
  await checkLiveName(expectedName(cluster, invocation), {
    clusterName: () => retryHandoff(() => view.clusterName(), { clock, signal, onWaiting }),
  });
  output.say(await clusterHeading(cluster));
  const changed = await changeSpec(
    cluster.store,
    name,
    (await rotation.resumed?.(operation, view)) ?? rotation.request.given,
  );
  output.say(`Resuming operation ${name} (uid ${uid}), stage ${stage}: ${targets.join(', ')}`);
  const warning = newExclusionWarning(changed, rotation.request.given.excludeNodes);
  if (warning !== undefined) output.say(warning);
  if (changed.spec.evacuationHook !== undefined) output.say(`evacuation hook: ${changed.spec.evacuationHook}`);
  return changed;
}

/** Says how it ended, and brings the credentials in the directory in line with that. */
async function conclude(
  { output, environment, options }: Invocation,
  { cluster, view, rotation, plan }: Starting & { readonly plan: unknown },
  outcome: RunOutcome,
): Promise<ExitName> {
  const { end, operation } = outcome;
  const { clock, interrupted } = environment;
  if (end === 'detached') {
    output.say(
      cluster.kind === 'controller'
        ? `Detached. The controller continues the rotation. To check on it, run: ${storeCommandFor({ options }, cluster, 'operation get')}`
        : 'Stopped safely. Run the same command to resume.',
    );
    await output.result({ end, operation, plan }, '');
    return 'detached';
  }
  if (end === 'stopped') {
    await output.result({ end, operation, plan }, '');
    return 'handoff';
  }
  if (end === 'gone') {
    const settled = await settleLeftovers(cluster, clock.now());
    output.say(
      `The operation was deleted and the rotation was rolled back${settled === undefined ? '' : `; ${settled}`}`,
    );
    await output.result({ end }, '');
    return 'abandoned';
  }
  const { files, store } = cluster;
  // A user of the controller who never took credentials should not be left with admin keys on disk.
  if (cluster.kind === 'directory' || (await files.read()).talosconfig !== undefined) {
    await tidyCredentials({
      files,
      store,
      view,
      clock,
      signal: interrupted,
      makeKubeconfig: false,
      say: (line) => output.say(line),
      command: commandFor({ options }, cluster, 'cluster credentials'),
    });
  }
  const shown = await withStaleCopies(await rotation.summary(outcome, cluster), 'summary', { options }, cluster);
  const summary = await withLeakFindings(shown, operation, cluster);
  await output.result({ end, operation, plan, ...summary.value }, summary.text);
  return 'ok';
}

/** The rotation is complete whatever comes of this: what is in the directory works, and can be brought up to date later. */
async function tidyCredentials(
  options: Omit<FinishOptions, 'onWaiting'> & { readonly say: (line: string) => void; readonly command: string },
): Promise<void> {
  const { say } = options;
  try {
    const onWaiting = (error: Error): void => say(`waiting for the Kubernetes API: ${error.message}`);
    for (const line of await finishCredentials({ ...options, onWaiting })) say(line);
  } catch (error) {
    say(`warning: cannot update the local credentials: ${error instanceof Error ? error.message : String(error)}`);
    say(`They still work, but also trust the old CA. To update them, run: ${options.command}`);
  }
}
