import { ConfigSpec } from '../../../proto/generated/talos/resources/cluster.ts';
import { KubespanPeerState } from '../../../proto/generated/talos/resources/enums.ts';
import { PeerStatusSpec } from '../../../proto/generated/talos/resources/kubespan.ts';
import { clusterIdentity, type Fingerprint, type JoinFingerprints, joinFingerprints } from '../../pki/index.ts';
import type { CallOptions, TalosMachine } from '../machine.ts';
import type { ResourceKind } from '../resource.ts';
import { KUBELET_SECRETS, OS_ROOT } from './secrets.ts';

/** The settings that the node's discovery client is using. */
export interface DiscoveryConfig {
  /** Undefined if the node uses no discovery service. */
  readonly identity: Fingerprint | undefined;
}

export const DISCOVERY_CONFIG: ResourceKind<DiscoveryConfig> = {
  type: 'DiscoveryConfigs.cluster.talos.dev',
  namespace: 'config',
  id: 'cluster',
  decode(bytes) {
    const { serviceClusterId: id, serviceEncryptionKey: key } = ConfigSpec.decode(bytes);
    if (id === '') return { identity: undefined };
    const identity = clusterIdentity(id, Buffer.from(key).toString('base64'));
    return { identity: joinFingerprints({ clusterIdentity: identity })['cluster-identity'] };
  },
};

/** One WireGuard peer of a node. The resource ID is the peer's public key. */
export interface KubeSpanPeer {
  /** The peer's node name. */
  readonly label: string;
  readonly state: 'up' | 'down' | 'unknown';
  /** Milliseconds since the epoch, by the node's clock. A peer stays `up` for minutes after its last handshake. */
  readonly lastHandshakeAt: number | undefined;
}

const PEER_STATES: Readonly<Record<number, KubeSpanPeer['state']>> = {
  [KubespanPeerState.PEER_STATE_UP]: 'up',
  [KubespanPeerState.PEER_STATE_DOWN]: 'down',
};

/** The resource type for the status of KubeSpan peers. Read it with `list`, which is empty without KubeSpan. */
export const KUBESPAN_PEER: ResourceKind<KubeSpanPeer> = {
  type: 'KubeSpanPeerStatuses.kubespan.talos.dev',
  namespace: 'kubespan',
  decode(bytes) {
    const { label, state, lastHandshakeTime } = PeerStatusSpec.decode(bytes);
    const at = lastHandshakeTime?.getTime() ?? 0;
    return { label, state: PEER_STATES[state] ?? 'unknown', lastHandshakeAt: at > 0 ? at : undefined };
  },
};

/** The join secrets that trustd, the kubelet and discovery have loaded. One that the node does not use is absent. */
export async function readLoadedJoinSecrets(
  machine: Pick<TalosMachine, 'get'>,
  options?: CallOptions,
): Promise<JoinFingerprints> {
  const [root, kubelet, discovery] = await Promise.all([
    machine.get(OS_ROOT, options),
    machine.get(KUBELET_SECRETS, options),
    machine.get(DISCOVERY_CONFIG, options),
  ]);
  return {
    ...(root?.spec.token && { 'talos-token': root.spec.token }),
    ...(kubelet?.spec.bootstrapToken && { 'bootstrap-token': kubelet.spec.bootstrapToken }),
    ...(discovery?.spec.identity && { 'cluster-identity': discovery.spec.identity }),
  };
}
