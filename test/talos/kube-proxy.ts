import { output } from '../support/run.ts';
import type { TalosCluster } from './cluster.ts';
import { namespaceName } from './host/network.ts';

/**
 * A control plane patch that turns on kube-proxy, so that Service addresses work. It masquerades, so that the reply of a
 * backend on the client's own bridge also passes through the node.
 */
export const KUBE_PROXY_PATCH: string = `apiVersion: v1alpha1
kind: KubeProxyConfig
enabled: true
config:
  nftables:
    masqueradeAll: true
`;

const MASQUERADE = [
  'add table ip pods',
  'add chain ip pods postrouting { type nat hook postrouting priority 110; }',
  'add rule ip pods postrouting ip saddr 10.244.0.0/16 ip daddr != 10.244.0.0/16 oifname eth0 masquerade',
].join('; ');

/** Lets pods reach the gateway, which has no route to them. The rule survives reboots. Needs `nft` on the host. */
export async function masqueradePods(cluster: TalosCluster): Promise<void> {
  for (const { name } of cluster.machines) {
    await output('ip', ['netns', 'exec', namespaceName(cluster.name, name), 'nft', MASQUERADE]);
  }
}
