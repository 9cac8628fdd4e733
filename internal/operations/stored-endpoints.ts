import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { splitAddress } from '../../pkg/net/index.ts';
import { API_CERTIFICATES, addressOfEndpoint, parseTalosconfig } from '../../pkg/talos/index.ts';
import { readingOf } from '../engine/unknown.ts';
import type { Reading } from '../rotation/observation.ts';
import type { ClusterStore } from '../store/index.ts';
import type { ClusterView } from './cluster-view.ts';
import { endpointsEdit } from './endpoint-advice.ts';

/** How long an endpoint gets to answer. It is short, because a status waits for it. */
const ASK_MS = 3_000;

/** The stored endpoints. Unlike `store.endpoints`, this leaves out the `nodes` of a talosconfig. */
export async function storedEndpoints(store: ClusterStore): Promise<string[]> {
  if (store.directory === undefined) return (await store.endpoints()).map(addressOfEndpoint);
  const { context, contexts } = parseTalosconfig(await store.readTalosconfig(), 'talosconfig');
  return contexts[context]?.endpoints.map(addressOfEndpoint) ?? [];
}

/** Calls the Talos API at an endpoint. The view must have listed the nodes. */
export function askEndpoint({ session }: ClusterView, address: string): Promise<Reading<unknown>> {
  return readingOf(() => session.talos({ name: address, address }, (client) => client.version({ deadlineMs: ASK_MS })));
}

/**
 * Warns of the stored endpoints whose nodes have left, while the others still lead to the cluster. The view must have
 * listed the nodes. Never fails.
 */
export async function departedEndpointWarnings(store: ClusterStore, view: ClusterView): Promise<string[]> {
  const stored = await storedEndpoints(store).catch(() => []);
  // While a control plane cannot be read, a silent endpoint may be its public address.
  const departed = await departedAmong(stored, view).catch((): string[] => []);
  if (departed.length === 0) return [];
  const planes = view.session.network.controlPlanes().map(({ address }) => address);
  const wanted = [...new Set([...stored.filter((each) => !departed.includes(each)), ...planes])];
  const subject = `the Talos endpoint${departed.length === 1 ? '' : 's'} ${departed.join(', ')}`;
  return [
    `no node has ${subject} any more. Ichor loses the cluster once the last endpoint is gone, so update ${endpointsEdit(store, wanted)}`,
  ];
}

/**
 * No record says what an endpoint once was, so this rules out all that is not a node's own address: a name, another
 * port, and a load balancer or a forwarded address, which answers or which a control plane's certificate names.
 */
async function departedAmong(endpoints: readonly string[], view: ClusterView): Promise<string[]> {
  const { session } = view;
  const { nodes, access } = session.network;
  const known = [
    ...['127.0.0.1', '::1'],
    ...[...nodes.values()].flatMap(({ address, otherAddresses = [] }) => [address, ...otherAddresses]),
    ...Object.values(access.nodeAddresses ?? {}).map(addressOfEndpoint),
  ];
  const planes = session.network.controlPlanes();
  const unknown = planes.length === 0 ? [] : endpoints.filter((each) => isIP(each) !== 0 && !known.includes(each));
  const answers = await Promise.all(unknown.map((address) => askEndpoint(view, address)));
  const silent = unknown.filter((_, index) => !answers[index]?.known);
  if (silent.length === 0) return [];
  const served = await Promise.all(planes.map((plane) => session.talos(plane, (it) => it.get(API_CERTIFICATES))));
  const leaves = served.flatMap((each) => each?.spec.server?.certificates[0] ?? []);
  const balancer = splitAddress(URL.parse((await view.identity()).endpoint ?? '')?.host ?? '', 0).host;
  const isNamed = (address: string): boolean => leaves.some(({ der }) => new X509Certificate(der).checkIP(address));
  return silent.filter((address) => address !== balancer && !isNamed(address));
}
