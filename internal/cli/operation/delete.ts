import { isRepair, type TalosOperation, tracksOf } from '../../../api/v1alpha1/index.ts';
import { checkAdmitted } from '../../operations/admission/ways-out.ts';
import { createClusterView } from '../../operations/cluster-view.ts';
import { requestDeletion } from '../../operations/delete.ts';
import { settleLeftovers } from '../../operations/handoff/finish.ts';
import { leakedOutside } from '../../operations/leak-on-record.ts';
import { findOperation, isUnderWay, resumeCommand } from '../../operations/operations.ts';
import { DEFAULT_SETTINGS } from '../../rotation/context.ts';
import { abortWarning } from '../../rotation/owner-steps/aborted-hand-off.ts';
import { RECORD_DOCUMENTS } from '../../store/index.ts';
import { createSilentLogger } from '../../telemetry/index.ts';
import { CliError } from '../cli-error.ts';
import { flag, type Invocation } from '../command.ts';
import { clusterHeading, confirm } from '../confirm.ts';
import type { ExitName } from '../exit-codes.ts';
import { UnusableOperationError } from '../kubernetes/unusable-operation.ts';
import { liveLockOwner, lockCluster } from '../open-cluster.ts';
import { commandFor, mayReadKeys, type OpenedTarget, openTarget, remedyCommands } from '../open-target.ts';
import { afterAbort, credentialLines } from '../rotate/after-abort.ts';
import { checkRunOptions } from '../rotate/check-options.ts';
import { detachedText } from '../rotate/detached.ts';
import { runRotation } from '../rotate/run.ts';
import { namedOperation } from './named-operation.ts';

/** `ichor operation delete`: aborts an operation, or refuses if it is past the point of no return. */
export async function deleteOperation(invocation: Invocation): Promise<ExitName> {
  try {
    await using cluster = await openTarget(invocation, { names: 'operation', bundle: true });
    return await deleteFrom(invocation, cluster);
  } catch (error) {
    if (!(error instanceof UnusableOperationError)) throw error;
    const { withdrawOperation } = await import('../kubernetes/withdraw-operation.ts');
    return withdrawOperation(invocation, error);
  }
}

async function deleteFrom(invocation: Invocation, cluster: OpenedTarget): Promise<ExitName> {
  const { output, environment } = invocation;
  const { store } = cluster;
  await checkRunOptions(invocation, cluster);
  const operation = await operationFor(invocation, cluster);
  const { name } = operation.metadata;
  const ports = { store, connections: await environment.connections(), clock: environment.clock };
  using view = createClusterView(ports);
  const asking = { ...ports, view, commandText: remedyCommands(invocation, cluster) };
  await checkAdmitted({ kind: 'abort', operation }, asking);
  const isUnstarted = operation.status.stage === 'Pending';
  const undoing = isRepair(operation.spec) || isUnstarted ? '' : ' and roll it back';
  const question = isUnderWay(operation)
    ? `Abort ${name} (stage ${operation.status.stage})${undoing}?`
    : `Delete the completed operation ${name}?`;
  const warning = abortWarning(operation, store.directory);
  if (warning !== undefined) output.say(warning);
  const leaked = isUnderWay(operation) ? await leakedOutside(store, operation) : [];
  if (leaked.length > 0)
    output.say(
      `The leak stays on record after the abort, also for the secrets that were not selected: ${leaked.join(', ')}.`,
    );
  if (!(await confirm(invocation, await clusterHeading(cluster), question))) return 'declined';
  if ((await requestDeletion(asking, name)) === 'deleted') {
    const how = isUnstarted ? 'was aborted before it had changed anything' : 'deleted';
    await output.result({ operation: name, deleted: true }, `${name} ${how}`);
    return 'ok';
  }
  if (cluster.kind === 'controller') return await rollBack(invocation, cluster, operation);
  const holder = await liveLockOwner(cluster.store);
  if (holder !== undefined && !flag(invocation.options, 'takeOver')) {
    const text = `${name} is marked for deletion; process ${holder.pid} on ${holder.host} will roll it back`;
    await output.result({ operation: name, deleted: false, abandonedBy: holder }, text);
    return 'ok';
  }
  await lockCluster(cluster.store, invocation, `aborting ${name}`);
  return await rollBack(invocation, cluster, operation);
}

/**
 * The operation to abort or delete. Without NAME and with none in progress, `operation delete` takes the newest
 * completed operation, and `operation abort` fails. A cluster's name never selects a completed one.
 */
async function operationFor(invocation: Invocation, cluster: OpenedTarget): Promise<TalosOperation> {
  const named = await namedOperation(invocation, cluster);
  const operation = await findOperation(cluster.store, named);
  const takesNewest = invocation.usedAlias === true && invocation.argument === undefined;
  if (isUnderWay(operation) || named !== undefined || takesNewest) return operation;
  const { name } = operation.metadata;
  throw new CliError(
    'not-found',
    `no operation is in progress; the newest, ${name}, has completed and cannot be rolled back`,
    `Nothing was changed. To delete it and its report, run: ${commandFor(invocation, cluster, `operation delete ${name}`)}`,
  );
}

async function rollBack(invocation: Invocation, cluster: OpenedTarget, operation: TalosOperation): Promise<ExitName> {
  const { output, environment } = invocation;
  const { store } = cluster;
  const { name } = operation.metadata;
  using view = createClusterView({ store, connections: await environment.connections(), clock: environment.clock });
  const log = createSilentLogger();
  const outcome = await runRotation(
    { ...invocation, cluster, view, log, follow: true, yes: false, settings: DEFAULT_SETTINGS },
    name,
  );
  const { end, operation: last = operation } = outcome;
  if (end === 'detached') {
    output.say(detachedText(invocation, cluster, outcome));
    return 'detached';
  }
  if ((await store.readOperation(name)) !== undefined) {
    // The operation passed its point of no return just before it was marked for deletion, so it was not aborted.
    throw new CliError(
      'refused',
      `${name} passed its point of no return before it could be aborted; it is in ${last.status.stage}`,
    );
  }
  if (cluster.kind === 'controller' && !(await mayReadKeys(cluster))) {
    const status = `kubectl -n ${cluster.store.namespace} get taloscluster ${cluster.store.name} -o wide`;
    for (const line of credentialLines(invocation, cluster, last)) output.say(line);
    await output.result(
      { operation: name, deleted: true },
      `${name} was aborted. To see what is left to do, run: ${status}`,
    );
    return 'ok';
  }
  if ((await store.readState()).record !== undefined) {
    await output.result(
      { operation: name, deleted: true, recordKept: true },
      `${name} deleted. Kept rotation.yaml: nodes may already use its CAs. Finish that rotation with ${commandFor(invocation, cluster, 'cluster rotate-ca')}`,
    );
    return 'ok';
  }
  const documents = await store.listDocuments();
  const kept = RECORD_DOCUMENTS.filter((record) => documents.includes(record));
  if (kept.length > 0 && tracksOf(last.spec).some((track) => track !== 'ca')) {
    const text = `${name} deleted. Kept ${kept.join(' and ')}: nodes may already use its keys. Finish that rotation with ${resumeCommand(last, remedyCommands(invocation, cluster))}`;
    await output.result({ operation: name, deleted: true, recordKept: true }, text);
    return 'ok';
  }
  const settled = await settleLeftovers(cluster, environment.clock.now());
  if (settled !== undefined) output.say(settled);
  const followUp = await afterAbort(invocation, cluster, last);
  for (const line of followUp.lines) output.say(line);
  const undone = isRepair(last.spec) ? '; repaired nodes stay repaired' : ' and rolled back';
  await output.result({ operation: name, deleted: true, ...followUp.value }, `${name} was aborted${undone}`);
  return 'ok';
}
