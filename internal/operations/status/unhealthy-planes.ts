import type { Components } from './facts.ts';

/**
 * The control planes whose own etcd member or API server is unhealthy, each with its fault. An alarm or a wrong list of
 * members concerns the whole cluster, so it is no node's fault.
 */
export function unhealthyPlanes({ etcd = [], notReady, silentApiServers = [] }: Components): Map<string, string> {
  return new Map([
    ...silentApiServers.map(({ name }) => [name, `kube-apiserver on ${name} does not answer`] as const),
    ...notReady.flatMap(({ name, isApiServer }) =>
      isApiServer ? [[name, `kube-apiserver on ${name} is not ready`] as const] : [],
    ),
    ...etcd.flatMap(({ kind, node, message }) => (kind === 'member' && node ? [[node, message] as const] : [])),
  ]);
}
