import { hash } from 'node:crypto';
import { BlockList, isIPv6 } from 'node:net';
import { DISCOVERY_CONFIG, KUBESPAN_PEER, recentControllerError, type TalosMachine } from '../../../pkg/talos/index.ts';
import type { MeshReading } from '../../rotation/join/observation.ts';
import { readingOf } from '../unknown.ts';

const PEERS_MS = 10_000;

/** Talos retries a discovery service at least every 90 s, and an attempt takes up to 10 s. */
const DISCOVERY_RETRY_MS = 120_000;

interface MeshQuery {
  readonly clusterId: string;
  /** The addresses of the machine's Kubernetes Node and of its etcd member. */
  readonly addresses: readonly string[];
  /** Whether the node has yet to try the new cluster identity. */
  readonly isDue: boolean;
}

/** Reads the KubeSpan state of one node. Every time that it compares is from that node's clock. */
export async function readMesh(client: TalosMachine, { clusterId, addresses, isDue }: MeshQuery): Promise<MeshReading> {
  const loadedAt = (await client.get(DISCOVERY_CONFIG))?.metadata.updated ?? Number.POSITIVE_INFINITY;
  const peers = await client.list(KUBESPAN_PEER, { deadlineMs: PEERS_MS });
  const discoveryError = isDue
    ? await readingOf(() => recentControllerError(client, 'cluster.DiscoveryServiceController', DISCOVERY_RETRY_MS))
    : undefined;
  return {
    peers: peers.map(({ spec: { label, state, lastHandshakeAt = 0 } }) => ({
      label,
      isUp: state === 'up',
      isCurrent: lastHandshakeAt >= loadedAt,
    })),
    discoveryError,
    meshAddress: addresses.find((address) => isIPv6(address) && meshPrefix(clusterId).check(address, 'ipv6')),
  };
}

/** KubeSpan's IPv6 prefix: `fd`, six bytes of the cluster ID's hash, and `02`. */
function meshPrefix(clusterId: string): BlockList {
  const groups = `fd${hash('sha256', clusterId).slice(34, 46)}02`.match(/.{4}/g) ?? [];
  const prefix = new BlockList();
  prefix.addSubnet(`${groups.join(':')}::`, 64, 'ipv6');
  return prefix;
}
