import type { ResourceCondition } from '../../../api/v1alpha1/resources/index.ts';
import { checkClusterName } from '../../operations/cluster-name.ts';
import { createClusterView } from '../../operations/cluster-view.ts';
import { isBundleBackupStale } from '../../operations/export/directory.ts';
import { failedChecks } from '../../operations/status/check.ts';
import { driftLines } from '../../operations/status/drift.ts';
import { type ClusterStatus, clusterStatus } from '../../operations/status/status.ts';
import type { Invocation } from '../command.ts';
import type { ExitName } from '../exit-codes.ts';
import { commandFor, expectedName, locationOf, openTarget } from '../open-target.ts';
import { staleWorkloadLines } from '../workloads-text.ts';
import { expiryLimit } from './check.ts';
import { adminCredentials, writeStatusMetrics } from './expiry.ts';
import { assessmentLines } from './findings.ts';
import { conditionTable, nodeTable, secretTable } from './tables.ts';

const EXPORT = 'cluster bundle-export --to FILE';

/** `ichor cluster status` */
export async function showStatus(invocation: Invocation): Promise<ExitName> {
  const { environment, output } = invocation;
  const { clock } = environment;
  const expiresBefore = expiryLimit(invocation.options, clock.now());
  await using cluster = await openTarget(invocation, { readOnly: true, bundle: true });
  const { store } = cluster;
  const ports = { store, connections: await environment.connections(), clock };
  using view = createClusterView(ports);
  const live = await clusterStatus({ ...ports, view });
  if (live.cluster !== null)
    checkClusterName(expectedName(cluster, invocation), [{ name: live.cluster, by: 'its control planes' }]);
  const status = {
    ...live,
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
  await writeStatusMetrics(invocation, cluster, status);
  const failed = expiresBefore === undefined ? undefined : failedChecks(status, expiresBefore);
  // The drift has a section of its own, and with --check each finding is a failed check.
  const findings = failed ? [] : live.findings.filter(({ kind }) => kind !== 'Drift');
  const lines = [
    statusText(status, locationOf(cluster)),
    ...(status.bundleBackupStale
      ? [`A rotation changed the bundle. To back it up, run: ${commandFor(invocation, cluster, EXPORT)}`]
      : []),
    ...(failed ?? []).map((line) => `Check failed: ${line}`),
    ...assessmentLines(invocation, cluster, { findings, next: live.next }),
  ];
  await output.result({ ...status, failedChecks: failed }, lines.join('\n'));
  if (failed?.length) return 'check-failed';
  return live.cluster === null ? 'unreachable' : 'ok';
}

interface Status extends ClusterStatus {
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
    ...(status.leftOut === undefined ? [] : [`operation ${status.leftOut.operation}: ${status.leftOut.message}`]),
    ...staleWorkloadLines(status.staleWorkloads),
    ...credentials.map(({ file, standing }) => `${file}: ${standing}`),
  ].join('\n');
}
