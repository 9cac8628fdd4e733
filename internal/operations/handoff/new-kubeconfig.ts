import type { ClusterAccess } from '../../store/index.ts';
import type { KubeAccess } from './kubeconfig-text.ts';

/**
 * Copies the server address and proxy from the user's kubeconfig into a newly issued one. The new file in the cluster
 * directory takes precedence from then on, so it must reach the cluster in the same way.
 */
export function withUserRoute(issued: KubeAccess, { kubeconfigServer, kubernetesProxy }: ClusterAccess): KubeAccess {
  const fields = {
    ...issued.cluster.fields,
    ...(kubeconfigServer && { server: kubeconfigServer.server }),
    ...(kubeconfigServer?.serverName && { 'tls-server-name': kubeconfigServer.serverName }),
    ...(kubernetesProxy && { 'proxy-url': kubernetesProxy }),
  };
  return { ...issued, cluster: { ...issued.cluster, fields } };
}
