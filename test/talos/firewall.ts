import { output } from '../support/run.ts';
import type { TalosCluster } from './cluster.ts';
import { gatewayOf, namespaceOf } from './host/network.ts';
import { readRecord } from './record.ts';

/** etcd, kubelet and trustd: Talos's recommended firewall opens them to the cluster only. */
export const CLUSTER_PORTS: readonly number[] = [2379, 2380, 10_250, 50_001];

const TABLE = 'inet ichor_firewall';

/** The TCP ports to close, by node name. */
export type FirewallRules = Readonly<Record<string, readonly number[] | 'all'>>;

/**
 * Drops new connections from this host: by default to every port of the workers, and to `CLUSTER_PORTS` of the control
 * planes. The rules live in the nodes' network namespaces and survive reboots. Dispose of the result to remove them.
 */
export async function firewall(cluster: TalosCluster, overrides: FirewallRules = {}): Promise<AsyncDisposable> {
  const record = readRecord(cluster.name);
  if (record === undefined) throw new Error(`there is no cluster ${cluster.name}`);
  const network = { cluster: cluster.name, index: record.index };
  const nft = (node: string, script: string): Promise<string> =>
    output('nsenter', [`--net=${namespaceOf(network, node)}`, 'nft', script]);
  const clear = `add table ${TABLE}; delete table ${TABLE}`;
  for (const { name } of cluster.machines) {
    const ports = overrides[name] ?? (cluster.workers.some((each) => each.name === name) ? 'all' : CLUSTER_PORTS);
    const match = ports === 'all' ? '' : `tcp dport { ${ports.join(', ')} }`;
    const commands = [
      clear,
      `add table ${TABLE}`,
      `add chain ${TABLE} input { type filter hook input priority -10; }`,
      // Only SYNs: the node still needs replies from the registry and the load balancer on this host.
      `add rule ${TABLE} input ip saddr ${gatewayOf(network)} ${match} tcp flags & (syn | ack) == syn drop`,
    ];
    await nft(name, commands.join('; '));
  }
  return {
    async [Symbol.asyncDispose]() {
      for (const { name } of cluster.machines) await nft(name, clear);
    },
  };
}
