import { type ClientList, listClients } from '../../operations/clients/list.ts';
import { checkClusterName } from '../../operations/cluster-name.ts';
import { createClusterView } from '../../operations/cluster-view.ts';
import { operationUnderWay } from '../../operations/operations.ts';
import { timelineOf } from '../../rotation/clients/classify.ts';
import { nodeOfUser } from '../../rotation/clients/model.ts';
import { flag, type Invocation, text } from '../command.ts';
import type { ExitName } from '../exit-codes.ts';
import { expectedName, openTarget } from '../open-target.ts';
import { textTable } from '../text-table.ts';
import { sinceOf } from './since.ts';

/** `ichor cluster clients` */
export async function showClients(invocation: Invocation): Promise<ExitName> {
  const { environment, options, output } = invocation;
  const { clock, interrupted } = environment;
  const given = text(options, 'since');
  const since = given === undefined ? undefined : sinceOf(given, clock.now());
  await using cluster = await openTarget(invocation, { readOnly: true, bundle: true });
  const { store } = cluster;
  using view = createClusterView({ store, connections: await environment.connections(), clock });
  const expected = expectedName(cluster, invocation, { readOnly: true });
  if (expected !== undefined)
    checkClusterName(expected, [{ name: await view.clusterName(), by: 'its control planes' }]);
  const operation = await operationUnderWay(store);
  const timeline = operation && timelineOf(operation);
  const includeOwn = flag(options, 'all');
  const list = await listClients({ view, clock }, { since, includeOwn, timeline, signal: interrupted });
  await output.result(
    { operation: operation?.metadata.name ?? null, ...list },
    listText(list, operation !== undefined),
  );
  if (interrupted.aborted) return 'detached';
  return list.complete ? 'ok' : 'incomplete';
}

const NODE_ELSEWHERE =
  "A node's identity (system:node:NAME) was used from an address that is not that node's. Unless that is your load balancer or NAT, someone else has a certificate for the node.";

const AGENT_COLUMNS = 40;

function listText({ clients, complete, limits }: ClientList, hasStates: boolean): string {
  const heading = ['API', 'USER', 'CREDENTIAL', 'USER AGENT', 'SOURCE', 'LAST SEEN', 'REQUESTS', 'STATE'];
  const rows = clients.map(({ api, user, credential, agent, address, lastSeen, requests, state }) => [
    api,
    user,
    credential,
    agent.length > AGENT_COLUMNS ? `${agent.slice(0, AGENT_COLUMNS - 1)}…` : agent || '-',
    address || '-',
    `${lastSeen.slice(0, 19)}Z`,
    `${requests}`,
    state ?? '-',
  ]);
  const none = complete
    ? 'The logs show no clients in the time that they cover.'
    : 'The clients are unknown: not every log could be read.';
  const table = [heading, ...rows].map((row) => (hasStates ? row : row.slice(0, -1)));
  const hasMovedNodes = clients.some(({ user, isOwn }) => !isOwn && nodeOfUser(user) !== undefined);
  return [rows.length === 0 ? none : textTable(table), '', ...(hasMovedNodes ? [NODE_ELSEWHERE] : []), ...limits].join(
    '\n',
  );
}
