import { listAccess } from '../../operations/clients/access.ts';
import { checkClusterName } from '../../operations/cluster-name.ts';
import { createClusterView } from '../../operations/cluster-view.ts';
import type { Invocation } from '../command.ts';
import type { ExitName } from '../exit-codes.ts';
import { expectedName, openTarget } from '../open-target.ts';
import { accessLines } from './text.ts';

const NOT_CHECKED =
  'Not checked: other RBAC rules, webhooks, OIDC settings, privileged workloads, and certificates whose request is over an hour old or that were signed outside the cluster.';

/** `ichor cluster access` */
export async function showAccess(invocation: Invocation): Promise<ExitName> {
  const { environment, output } = invocation;
  await using cluster = await openTarget(invocation, { readOnly: true, bundle: true });
  const { store } = cluster;
  using view = createClusterView({ store, connections: await environment.connections(), clock: environment.clock });
  const expected = expectedName(cluster, invocation, { readOnly: true });
  if (expected !== undefined)
    checkClusterName(expected, [{ name: await view.clusterName(), by: 'its control planes' }]);
  const list = await listAccess({ store, view });
  const complete = list.unread.length === 0;
  await output.result({ complete, ...list }, [...accessLines(list), '', NOT_CHECKED].join('\n'));
  return complete ? 'ok' : 'incomplete';
}
