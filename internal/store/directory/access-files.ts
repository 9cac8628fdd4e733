import { KubeconfigError, serverOfKubeconfig } from '../../../pkg/kube/index.ts';
import { PkiError } from '../../../pkg/pki/index.ts';
import { parseTalosconfig, TalosconfigError } from '../../../pkg/talos/index.ts';
import type { ClusterAccess } from '../access.ts';
import { StoreError } from '../error.ts';
import type { ClusterStore } from '../store.ts';

/** The proxies and the API server that the user's talosconfig and kubeconfig name. */
export async function readAccess(
  store: Pick<ClusterStore, 'readTalosconfig' | 'readCredential'>,
): Promise<ClusterAccess> {
  const talos = await ifUsable(async () => parseTalosconfig(await store.readTalosconfig(), 'talosconfig'));
  const kube = await ifUsable(async () =>
    serverOfKubeconfig((await store.readCredential('kubeconfig')) ?? '', 'kubeconfig'),
  );
  const proxy = talos?.contexts[talos.context]?.rest['proxy-url'];
  return {
    talosProxy: typeof proxy === 'string' && proxy !== '' ? proxy : undefined,
    kubernetesProxy: kube?.proxy,
    kubeconfigServer: kube && { server: kube.server, serverName: kube.serverName },
  };
}

/** Ichor can reissue both files, so a missing or damaged one must not keep it from connecting. */
async function ifUsable<T>(read: () => Promise<T>): Promise<T | undefined> {
  try {
    return await read();
  } catch (error) {
    if ([StoreError, TalosconfigError, KubeconfigError, PkiError].some((kind) => error instanceof kind))
      return undefined;
    throw error;
  }
}
