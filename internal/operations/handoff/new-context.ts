import { withoutLogin } from '../../../pkg/net/index.ts';
import { addressOfEndpoint, parseTalosconfig, proxyField, type TalosContext } from '../../../pkg/talos/index.ts';
import type { ListedMachine } from '../../engine/index.ts';
import { type ClusterAccess, type ClusterStore, StoreError } from '../../store/index.ts';
import type { ClusterView } from '../cluster-view.ts';
import type { NamedContext } from './talosconfig-text.ts';

/**
 * A context without credentials, for a talosconfig that has none for this cluster. It gets the endpoints through which
 * the cluster was just reached, because the nodes' own addresses may be private, and the user's proxy.
 */
export async function newContext(
  { store, view }: { readonly store: ClusterStore; readonly view: ClusterView },
  planes: readonly ListedMachine[],
  { talosProxy }: ClusterAccess,
): Promise<NamedContext> {
  const stored = view.givenEndpoints === undefined ? await storedContext(store) : undefined;
  const used = view.givenEndpoints ?? stored?.endpoints ?? [];
  const addresses = planes.map(({ address }) => address);
  return {
    name: await view.clusterName(),
    endpoints: used.every((endpoint) => addresses.includes(addressOfEndpoint(endpoint))) ? addresses : used,
    nodes: stored?.nodes ?? [],
    // talosctl has no default port for a proxy, and `spec.proxyUrl` may lack one.
    rest: proxyField(talosProxy?.includes('@') ? talosProxy : (withoutLogin(talosProxy) ?? talosProxy)),
    trust: [],
    credentials: undefined,
  };
}

async function storedContext(store: ClusterStore): Promise<TalosContext | undefined> {
  try {
    const { context, contexts } = parseTalosconfig(await store.readTalosconfig(), 'talosconfig');
    return contexts[context];
  } catch (error) {
    if (error instanceof StoreError && error.kind === 'missing') return undefined;
    throw error;
  }
}
