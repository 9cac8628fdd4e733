import type { ClientStatus } from '../../../api/v1alpha1/clients.ts';
import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import type { ClientList } from '../../operations/clients/list.ts';
import { type AccessList, itemText } from '../../rotation/access/model.ts';
import { isWaived } from '../../rotation/clients/model.ts';
import { printable } from '../../rotation/clients/printable.ts';
import { AFTER_LEAK_ADVICE } from '../../rotation/clients/report.ts';
import type { Evidence } from '../../store/evidence.ts';
import { textTable } from '../text-table.ts';

const SHOWN_CLIENTS = 20;

type Row = Pick<ClientStatus, 'name' | 'api' | 'credential' | 'lastSeen'> & { readonly state?: string | undefined };

/** The access list as a table, followed by what could not be checked. */
export function accessLines({ items, unread }: AccessList): string[] {
  const rows = items.map(({ kind, name, detail }) => [kind, name, detail]);
  const none = unread.length === 0 ? ["Found no access besides the bundle's."] : [];
  return [
    ...(rows.length === 0 ? none : textTable([['KIND', 'NAME', 'DETAIL'], ...rows]).split('\n')),
    ...unread.map(({ message }) => `Could not check ${message}`),
  ];
}

/** The lines of a plan that list the clients that will lose API access unless they get new credentials. */
export function previewLines(
  { clients, complete, limits, gaps }: ClientList,
  verbose: boolean,
  command: string,
): string[] {
  const none = complete
    ? 'The logs show no client that this rotation cuts off.'
    : `The clients that this rotation cuts off are unknown. To read the logs in full, run: ${command}`;
  const legend = clients.some(({ state }) => state === 'needs-ca') ? ' (needs-ca: the new Kubernetes CA)' : '';
  const heading = `These clients will be cut off unless they get new credentials${legend}:`;
  return [
    clients.length === 0 ? none : heading,
    ...indented([...tableOf(clients, clients.length), ...(verbose ? limits : gaps)]),
  ];
}

/** For an operation in progress: who still uses an old credential, and who has switched. */
export function clientLines(operation: TalosOperation | undefined): string[] {
  if (operation?.status.clients === undefined) return [];
  const { list, total, limits } = operation.status.clients;
  const rows = list.map((client) => {
    const isExempt = isWaived(client.name, operation.spec.waivedClients);
    return { ...client, state: `${client.state}${isExempt ? ', waived' : ''}` };
  });
  const heading =
    total === 0 ? 'No affected client was seen so far, within these limits:' : 'Clients that this rotation affects:';
  return [heading, ...indented([...tableOf(rows, total), ...limits])];
}

/** For the summary after a leak: who used old credentials, what changed, and what an unknown client implies. */
export function afterLeakLines(evidence: Evidence, verbose: boolean): string[] {
  const { oldCredentialUse: use, accessChanges: changes, startedAt } = evidence;
  if (changes === undefined) return [];
  const rows = (use?.clients ?? []).map((client) => ({
    ...client,
    state: `${client.state}${client.firstSeen >= startedAt ? ', first seen during the rotation' : ''}`,
  }));
  const caveat = use && !use.isPartial ? 'logs can miss some' : 'the logs miss part of the rotation';
  const changed = [
    ...changes.added.map((item) => `added ${itemText(item)}`),
    ...changes.removed.map((item) => `removed ${itemText(item)}`),
    ...changes.unchecked,
  ];
  return [
    rows.length === 0
      ? `No old credential was seen in use, but ${caveat}.`
      : 'These clients used an old credential during the rotation, or may have:',
    ...indented([...tableOf(rows, use?.total ?? 0), ...(use ? (verbose ? use.limits : []) : ['No log was read.'])]),
    changed.length === 0 ? 'The access list did not change during the rotation.' : 'Changes to the access list:',
    ...indented(changed),
    ...(rows.length + changed.length > 0 ? [AFTER_LEAK_ADVICE] : []),
  ];
}

function tableOf(clients: readonly Row[], total: number): string[] {
  if (clients.length === 0) return [];
  const rows = clients
    .slice(0, SHOWN_CLIENTS)
    .map(({ name, api, credential, lastSeen, state = '' }) => [
      name,
      api,
      credential,
      `${lastSeen.slice(0, 19)}Z`,
      state,
    ]);
  return [
    ...textTable([['CLIENT', 'API', 'CREDENTIAL', 'LAST SEEN', 'STATE'], ...rows]).split('\n'),
    ...(total > rows.length ? [`and ${total - rows.length} more; ichor cluster clients lists them all`] : []),
  ];
}

function indented(lines: readonly string[]): string[] {
  return lines.map((line) => `  ${printable(line, 2_000)}`);
}
