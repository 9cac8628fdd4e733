import {
  createKubeClient,
  fromKubeconfig,
  type KubeClient,
  type KubeClientOptions,
  type KubeRequest,
} from '../../../pkg/kube/index.ts';
import type { CredentialFiles } from '../../operations/handoff/credential-files.ts';
import { authoritiesFor } from '../../operations/handoff/credentials.ts';
import type { ClusterAccess } from '../../store/index.ts';
import { isTrustError } from '../../store/kubernetes/connection.ts';
import type { ClusterState } from '../../store/store.ts';

/**
 * The URL and proxy through which the user reaches the API server, if the controller runs inside the cluster that it
 * manages. New kubeconfigs must keep both. `undefined` for a separate management cluster.
 */
export function selfHostedAccess(
  { server, serverName, proxy, proxySource, trust }: Omit<KubeClientOptions, 'credentials'>,
  state: ClusterState,
): ClusterAccess | undefined {
  const own = authoritiesFor(state, 'kubernetes').trust;
  if (!own.some((ca) => trust.some(({ fingerprint }) => fingerprint === ca.fingerprint))) return undefined;
  return { kubeconfigServer: { server, serverName }, kubernetesProxy: proxy, kubernetesProxySource: proxySource };
}

/**
 * Keeps a command connected while it rotates the CA of the cluster that runs the controller. The user's kubeconfig stops
 * working partway through, so a rejected request is repeated with the kubeconfig from the hand-off. That one trusts only
 * the rotated cluster's CAs, so no other API server ever receives its credentials.
 */
export function withHandoffFallback(
  primary: KubeClient,
  route: Pick<KubeClientOptions, 'server' | 'serverName'>,
  handoffFiles: () => Pick<CredentialFiles, 'read' | 'path'> | undefined,
): KubeClient {
  let fallback: { readonly text: string; readonly client: KubeClient } | undefined;
  let preferred = primary;

  async function openFallback(): Promise<KubeClient | undefined> {
    const files = handoffFiles();
    const text = (await files?.read())?.kubeconfig;
    if (files === undefined || text === undefined) return undefined;
    if (fallback?.text !== text) {
      const { trust, credentials } = await fromKubeconfig(text, { where: files.path('kubeconfig') });
      fallback = { text, client: createKubeClient({ ...route, trust, credentials }) };
    }
    return fallback.client;
  }

  return {
    ...primary,
    async request<T>(request: KubeRequest): Promise<T> {
      const first = preferred;
      try {
        return await first.request<T>(request);
      } catch (error) {
        if (!isTrustError(error)) throw error;
        const second = first === primary ? await openFallback() : primary;
        if (second === undefined) throw error;
        const reply = await second.request<T>(request).catch((again: unknown) => {
          throw isTrustError(again) ? error : again;
        });
        preferred = second;
        return reply;
      }
    },
    close() {
      primary.close();
      fallback?.client.close();
    },
  };
}
