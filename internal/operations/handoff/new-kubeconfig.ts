import type { ClusterAccess } from '../../store/index.ts';
import type { KubeAccess } from './kubeconfig-text.ts';

/**
 * Gives issued kubeconfig entries the server and proxy of the kubeconfig that the user reaches this cluster with.
 * A kubeconfig in the cluster directory takes precedence over that one, so it must not lose the route.
 */
export function withUserRoute(issued: KubeAccess, { kubeconfigServer, kubernetesProxy }: ClusterAccess): KubeAccess {
  if (kubeconfigServer === undefined) return issued;
  const fields = {
    ...issued.cluster.fields,
    server: kubeconfigServer.server,
    ...(kubeconfigServer.serverName && { 'tls-server-name': kubeconfigServer.serverName }),
    ...(kubernetesProxy && { 'proxy-url': kubernetesProxy }),
  };
  return { ...issued, cluster: { ...issued.cluster, fields } };
}
