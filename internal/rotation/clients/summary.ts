import { type ClientStatus, type ClientsStatus, MAX_NAMED_CLIENTS } from '../../../api/v1alpha1/clients.ts';
import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import { timelineOf } from './classify.ts';
import { clientsOf } from './clients.ts';
import { commonSpan, gapsOf, limitsOf, readProblem } from './limits.ts';
import { type Activity, isWaived } from './model.ts';

/**
 * Lists every client that an operation affects. Clients that are already in the status stay, because apid's log is
 * short and an earlier process may have seen more of it.
 */
export function summarize(activity: Activity, operation: TalosOperation): ClientsStatus {
  const timeline = timelineOf(operation);
  const earlier = operation.status.clients;
  const clients = new Map(earlier?.list.map((client) => [`${client.api} ${client.name}`, client]));
  for (const { name, api, credential, state, firstSeen, lastSeen, lastOldUse } of clientsOf(activity, timeline)) {
    if (state === undefined) continue;
    const times = { firstSeen: iso(firstSeen), lastSeen: iso(lastSeen), ...optional('lastOldUse', lastOldUse) };
    const key = `${api} ${name}`;
    clients.set(key, combined({ name, api, credential, state, ...times }, clients.get(key)));
  }
  const rank = (client: ClientStatus): string =>
    `${client.lastOldUse && !isWaived(client.name, operation.spec.waivedClients) ? 1 : 0}${client.lastOldUse ?? ''}`;
  const list = [...clients.values()]
    .map((client) => ({ client, rank: rank(client) }))
    .sort((a, b) => compare(b.rank, a.rank) || compare(a.client.name, b.client.name))
    .map(({ client }) => client);
  const covered = coveredOf(activity, earlier);
  const problem = readProblem(activity.coverage);
  const gaps = gapsOf(activity);
  return {
    ...(covered && { covered }),
    ...optional('issuingAt', timeline.issuingAt),
    total: list.length,
    list,
    ...optional('unlistedUseAt', activity.overflow?.lastSeen || undefined),
    limits: limitsOf(activity),
    ...(gaps.length > 0 && { gaps }),
    ...(problem && { problem }),
  };
}

/** Cuts a summary's list of clients to the length that the status stores. */
export function bounded(summary: ClientsStatus): ClientsStatus {
  return { ...summary, list: summary.list.slice(0, MAX_NAMED_CLIENTS) };
}

function combined(client: ClientStatus, earlier: ClientStatus | undefined): ClientStatus {
  if (earlier === undefined) return client;
  const lastOldUse = [client.lastOldUse ?? '', earlier.lastOldUse ?? ''].sort().at(-1);
  return {
    ...(earlier.lastSeen > client.lastSeen ? earlier : client),
    firstSeen: (earlier.firstSeen < client.firstSeen ? earlier : client).firstSeen,
    ...(lastOldUse && { lastOldUse }),
  };
}

/** The period that the logs cover. It includes the stored period if the two overlap and the stored list is complete. */
function coveredOf({ coverage }: Activity, earlier: ClientsStatus | undefined): ClientsStatus['covered'] {
  const span = commonSpan(coverage);
  if (span === undefined) return undefined;
  const [from, to] = [iso(span.from), iso(span.to)];
  const isWhole = earlier !== undefined && earlier.total === earlier.list.length && earlier.unlistedUseAt === undefined;
  const stored = isWhole ? earlier.covered : undefined;
  return { from: stored !== undefined && stored.from < from && stored.to >= from ? stored.from : from, to };
}

function optional<Key extends string>(key: Key, time: number | undefined): { [K in Key]?: string } {
  return time === undefined ? {} : ({ [key]: iso(time) } as Record<Key, string>);
}

function iso(time: number): string {
  return new Date(time).toISOString();
}

function compare(a: string, b: string): number {
  return a < b ? -1 : Number(a > b);
}
