import { output } from '../support/run.ts';
import type { TalosCluster } from './cluster.ts';
import { addressOf, attachMachine, type ClusterNetwork, gatewayOf, namespaceOf, PORTS } from './host/network.ts';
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
export function firewall(cluster: TalosCluster, overrides: FirewallRules = {}): Promise<AsyncDisposable> {
  return dropFrom(gatewayOf(networkOf(cluster)), cluster, overrides);
}

/** The workstation's machine number, which sets its address. It follows the last machine of the largest cluster. */
const WORKSTATION = 9;

/**
 * Adds a network namespace that reaches only the load balancer and the Talos API of the control planes, and returns its
 * path. This host cannot play that part, because the load balancer connects from it. It is removed with the cluster.
 */
export async function firewalledWorkstation(cluster: TalosCluster): Promise<string> {
  const network = networkOf(cluster);
  await attachMachine(network, 'workstation', WORKSTATION);
  const rules = cluster.controlPlanes.map(({ name }) => [name, [...CLUSTER_PORTS, PORTS.kubernetes]]);
  await dropFrom(addressOf(network, WORKSTATION), cluster, Object.fromEntries(rules));
  return namespaceOf(network, 'workstation');
}

function networkOf({ name }: TalosCluster): ClusterNetwork {
  const record = readRecord(name);
  if (record === undefined) throw new Error(`there is no cluster ${name}`);
  return { cluster: name, index: record.index };
}

async function dropFrom(source: string, cluster: TalosCluster, overrides: FirewallRules): Promise<AsyncDisposable> {
  const network = networkOf(cluster);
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
      // Drop only SYNs, because the node still needs replies from the registry and the load balancer on this host.
      `add rule ${TABLE} input ip saddr ${source} ${match} tcp flags & (syn | ack) == syn drop`,
    ];
    await nft(name, commands.join('; '));
  }
  return {
    async [Symbol.asyncDispose]() {
      for (const { name } of cluster.machines) await nft(name, clear);
    },
  };
}
