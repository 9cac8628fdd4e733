import { CA_TARGETS } from '../../../api/v1alpha1/index.ts';
import { checkClusterName } from '../../operations/cluster-name.ts';
import { createClusterView } from '../../operations/cluster-view.ts';
import { credentialStanding } from '../../operations/handoff/standing.ts';
import { driftLines } from '../../operations/status/drift.ts';
import { type ClusterStatus, clusterStatus } from '../../operations/status/status.ts';
import type { Invocation } from '../command.ts';
import type { ExitName } from '../exit-codes.ts';
import { expectedName, openTarget } from '../open-target.ts';
import { textTable } from '../text-table.ts';
import { staleWorkloadLines } from '../workloads-text.ts';

/** `ichor cluster status` */
export async function showStatus(invocation: Invocation): Promise<ExitName> {
  const { environment, output } = invocation;
  const { clock } = environment;
  await using cluster = await openTarget(invocation, { readOnly: true, bundle: true });
  const { store } = cluster;
  using view = createClusterView({ store, connections: await environment.connections(), clock });
  const live = await clusterStatus({ store, view, clock });
  if (live.cluster !== null)
    checkClusterName(expectedName(cluster, invocation), [{ name: live.cluster, by: 'its control planes' }]);
  const status = {
    ...live,
    directory: cluster.directory,
    credentials: await credentialStanding(cluster.files, await store.readState(), clock.now()),
  };
  await output.result(status, statusText(status));
  return live.cluster === null ? 'unreachable' : 'ok';
}

interface Status extends ClusterStatus {
  readonly directory: string;
  readonly credentials: readonly { readonly file: string; readonly standing: string }[];
}

function statusText(status: Status): string {
  const { cluster, directory, certificates, machines, incomplete, drift, operation, credentials } = status;
  const authorities = certificates.map((each) => [
    each.name,
    each.fingerprint.slice(0, 16),
    each.expires.slice(0, 10),
    `${each.daysLeft}`,
  ]);
  const rows = machines.map((each) => [
    each.name,
    each.role,
    each.version ?? '?',
    each.node,
    each.problem ?? CA_TARGETS.map((target) => each.standing[target] ?? '-').join(' '),
  ]);
  return [
    `cluster ${cluster ?? '(no control plane answered)'} in ${directory}`,
    '',
    textTable([['CA', 'FINGERPRINT', 'EXPIRES', 'DAYS'], ...authorities]),
    '',
    textTable([['MACHINE', 'ROLE', 'TALOS', 'NODE', `STANDING (${CA_TARGETS.join(' ')})`], ...rows]),
    ...(incomplete === null ? [] : [`the list of machines may be incomplete: ${incomplete}`]),
    '',
    ...driftLines(
      drift,
      machines.map(({ name, problem }) => ({ name, isKnown: problem === null })),
    ),
    operation === null
      ? 'no operation is under way'
      : `operation ${operation.name}: ${operation.paused ? 'Paused' : operation.phase} in ${operation.stage}, ${operation.reason}: ${operation.message}`,
    ...staleWorkloadLines(status.staleWorkloads),
    ...credentials.map(({ file, standing }) => `${file}: ${standing}`),
  ].join('\n');
}
