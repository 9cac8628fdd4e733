import type { ResourceCondition } from '../../../api/v1alpha1/resources/index.ts';
import { checkClusterName } from '../../operations/cluster-name.ts';
import { createClusterView } from '../../operations/cluster-view.ts';
import { approvalAdvice } from '../../operations/config/approval.ts';
import { isBundleBackupStale } from '../../operations/export/directory.ts';
import { failedChecks } from '../../operations/status/check.ts';
import { driftLines } from '../../operations/status/drift.ts';
import { exposedLines, exposureSteps } from '../../operations/status/exposed.ts';
import { type ClusterStatus, clusterStatus } from '../../operations/status/status.ts';
import { matchesNeither } from '../../rotation/source/plan.ts';
import type { Invocation } from '../command.ts';
import type { ExitName } from '../exit-codes.ts';
import { commandFor, expectedName, locationOf, openTarget } from '../open-target.ts';
import { staleWorkloadLines } from '../workloads-text.ts';
import { driftWithHistory, expiryLimit } from './check.ts';
import { adminCredentials, writeExpiryMetrics } from './expiry.ts';
import { conditionTable, nodeTable, secretTable } from './tables.ts';

/** `ichor cluster status` */
export async function showStatus(invocation: Invocation): Promise<ExitName> {
  const { environment, output } = invocation;
  const { clock } = environment;
  const expiresBefore = expiryLimit(invocation.options, clock.now());
  await using cluster = await openTarget(invocation, { readOnly: true, bundle: true });
  const { store } = cluster;
  using view = createClusterView({ store, connections: await environment.connections(), clock });
  const live = await clusterStatus({ store, view, clock });
  if (live.cluster !== null)
    checkClusterName(expectedName(cluster, invocation), [{ name: live.cluster, by: 'its control planes' }]);
  const status = {
    ...live,
    ...(await driftWithHistory({ store, connections: await environment.connections(), clock }, live)),
    directory: cluster.directory,
    ...(cluster.kind === 'directory' && (await isBundleBackupStale(cluster)) && { bundleBackupStale: true }),
    ...(cluster.kind === 'controller' && {
      talosCluster: {
        name: cluster.store.name,
        namespace: cluster.store.namespace,
        conditions: cluster.resource.status?.conditions ?? [],
      },
    }),
    credentials: await adminCredentials(cluster, clock.now()),
  };
  await writeExpiryMetrics(invocation, cluster, status);
  const failed = expiresBefore === undefined ? undefined : failedChecks(status, expiresBefore);
  const { drift, rebootRequired, exposed = [] } = status;
  const lines = [statusText(status, locationOf(cluster))];
  lines.push(...exposedLines(exposed).map((line) => `EXPOSED: ${line}`));
  if (live.operation === null)
    lines.push(
      ...exposureSteps(exposed, status.machines).map(
        ({ words, after }) =>
          `To end that, ${after === undefined ? '' : `${after} and `}run: ${commandFor(invocation, cluster, words)}`,
      ),
    );
  if (rebootRequired.length > 0)
    lines.push(`Reboot required, so that etcd reloads its CAs: ${rebootRequired.join(', ')}`);
  if (live.unfinished !== undefined) {
    const command = commandFor(invocation, cluster, live.unfinished.args.join(' '));
    lines.push(`This cluster was imported in the middle of a rotation. To reach a clean state, run: ${command}`);
  } else if (live.operation === null && drift.length + rebootRequired.length > 0) {
    lines.push(
      'If the cluster was rotated from elsewhere, this bundle is out of date: use the newer one.',
      `Otherwise, bring the nodes back to this bundle: ${commandFor(invocation, cluster, 'config apply')}`,
    );
  }
  if (status.unapproved !== undefined)
    lines.push(`Not confirmed after a leak: ${status.unapproved.join(', ')}. ${approvalAdvice(status.unapproved)}`);
  lines.push(...(failed ?? []).map((line) => `Check failed: ${line}`));
  await output.result({ ...status, failedChecks: failed }, lines.join('\n'));
  if (failed?.length) return 'check-failed';
  return live.cluster === null ? 'unreachable' : 'ok';
}

interface Status extends ClusterStatus {
  readonly bundleBackupStale?: boolean;
  readonly talosCluster?: { readonly conditions: readonly ResourceCondition[] };
  readonly credentials: readonly { readonly file: string; readonly standing: string }[];
}

function statusText(status: Status, location: string): string {
  const { cluster, pair, machines, incomplete, drift, operation, credentials } = status;
  return [
    `cluster ${cluster ?? '(no control plane is reachable)'} in ${location}`,
    ...(pair ? [`pair ${pair.policy}: role ${pair.role}, revision ${pair.revision}`] : []),
    ...(status.talosCluster === undefined ? [] : ['', conditionTable(status.talosCluster.conditions)]),
    '',
    secretTable(status),
    '',
    nodeTable(machines),
    ...(incomplete === null ? [] : [`the node list may be incomplete: ${incomplete}`]),
    '',
    ...driftLines(
      drift,
      machines.map(({ name, problem }) => ({ name, isKnown: problem === null })),
    ),
    operation === null
      ? 'no operation is in progress'
      : `operation ${operation.name}: ${operation.paused ? 'Paused' : operation.phase} in ${operation.stage}, ${operation.reason}: ${operation.message}`,
    ...(status.strandedRecords ?? []).map(
      (name) => `${name} holds an unfinished rotation. Run its rotate command again to resume`,
    ),
    ...(status.bundleBackupStale
      ? ['BundleBackupStale: a rotation changed the bundle. Run "ichor cluster bundle-export"']
      : []),
    ...(status.leftOut === undefined ? [] : [`operation ${status.leftOut.operation}: ${status.leftOut.message}`]),
    ...(status.partial ? [`The cluster ${matchesNeither(status.partial.source, status.partial.remaining)}.`] : []),
    ...staleWorkloadLines(status.staleWorkloads),
    ...credentials.map(({ file, standing }) => `${file}: ${standing}`),
  ].join('\n');
}
