import { dirname } from 'node:path';
import { serverOfKubeconfig } from '../../../pkg/kube/index.ts';
import { addressOfEndpoint, contextTrusting, parseTalosconfig, proxyOfContext } from '../../../pkg/talos/index.ts';
import { type ClusterAccess, throughTalosProxy } from '../access.ts';
import type { StoreFileSystem } from '../files/file-system.ts';
import { readTextFile } from '../files/text-file.ts';
import { knownCas } from '../known-cas.ts';
import type { ClusterStore } from '../store.ts';

/**
 * The proxies and the API server in the talosconfig, and in the first of `kubeconfigs` that has this cluster.
 * Ichor can reissue both files, so a missing or damaged one is skipped.
 */
export async function readAccess(
  store: ClusterStore,
  files: StoreFileSystem,
  talosconfig: string,
  kubeconfigs: readonly string[],
): Promise<ClusterAccess> {
  const talosProxy = await readTalosProxy(store).catch(() => undefined);
  return {
    ...throughTalosProxy(talosProxy, talosconfig),
    ...(await readKubernetesAccess(files, kubeconfigs, () => knownCas(store))),
  };
}

/**
 * The route of a user whose cluster is stored elsewhere, if one of their talosconfigs names a proxy for it. The context
 * must also share an endpoint with the store, because a copy of a cluster has the same CAs at other addresses.
 */
export async function readProxiedAccess(
  store: ClusterStore,
  files: StoreFileSystem,
  { talosconfigs, kubeconfigs }: Readonly<Record<'talosconfigs' | 'kubeconfigs', readonly string[]>>,
): Promise<ClusterAccess> {
  for (const path of talosconfigs) {
    const config = await readTextFile(files, path)
      .then((text) => parseTalosconfig(text ?? '', path))
      .catch(() => undefined);
    if (config === undefined || !Object.values(config.contexts).some(proxyOfContext)) continue;
    const [cas, endpoints] = await Promise.all([knownCas(store), store.endpoints()]);
    const context = config.contexts[contextTrusting(config, cas) ?? ''];
    const addresses = endpoints.map(addressOfEndpoint);
    const proxy =
      context?.endpoints.some((each) => addresses.includes(addressOfEndpoint(each))) && proxyOfContext(context);
    if (!proxy) continue;
    const access = throughTalosProxy(proxy, `${path}, which overrides any spec.proxyUrl`);
    return { ...access, ...(await readKubernetesAccess(files, kubeconfigs, async () => cas)) };
  }
  return {};
}

/** The API server and its proxy in the first of `kubeconfigs` that trusts one of the CAs with these fingerprints. */
export async function readKubernetesAccess(
  files: StoreFileSystem,
  kubeconfigs: readonly string[],
  cas: () => Promise<readonly string[]>,
): Promise<ClusterAccess> {
  for (const path of kubeconfigs) {
    const found = await readServer(cas, files, path).catch(() => undefined);
    if (found === undefined) continue;
    const { proxy: kubernetesProxy, ...kubeconfigServer } = found;
    return { kubernetesProxy, kubernetesProxySource: kubernetesProxy && path, kubeconfigServer };
  }
  return {};
}

async function readTalosProxy(store: ClusterStore): Promise<string | undefined> {
  const { context, contexts } = parseTalosconfig(await store.readTalosconfig(), 'talosconfig');
  return contexts[context] && proxyOfContext(contexts[context]);
}

async function readServer(
  cas: () => Promise<readonly string[]>,
  files: StoreFileSystem,
  path: string,
): ReturnType<typeof serverOfKubeconfig> {
  const text = await readTextFile(files, path);
  if (text === undefined) return undefined;
  return serverOfKubeconfig(text, { where: path, directory: dirname(path), cas: await cas() });
}
