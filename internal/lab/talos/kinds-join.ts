import { hash } from 'node:crypto';
import { ConfigSpec } from '../../../proto/generated/talos/resources/cluster.ts';
import { KubespanPeerState } from '../../../proto/generated/talos/resources/enums.ts';
import { PeerStatusSpec } from '../../../proto/generated/talos/resources/kubespan.ts';
import { peersOf } from '../../simulator/index.ts';
import type { Kind } from './resource-store.ts';

/** The Talos resources that depend on the cluster identity. */
export const JOIN_KINDS: readonly Kind[] = [
  {
    type: 'DiscoveryConfigs.cluster.talos.dev',
    namespace: 'config',
    display: 'DiscoveryConfig',
    isSensitive: true,
    list({ machine }) {
      const identity = machine.join.secrets.clusterIdentity;
      const [id, secret] = [identity?.id.expose() ?? '', identity?.secret.expose() ?? ''];
      const spec = { serviceClusterId: id, serviceEncryptionKey: Buffer.from(secret, 'base64') };
      const yaml = { serviceClusterID: id, serviceEncryptionKey: secret };
      return [{ id: 'cluster', proto: ConfigSpec.encode(spec).finish(), yaml }];
    },
  },
  {
    type: 'KubeSpanPeerStatuses.kubespan.talos.dev',
    namespace: 'kubespan',
    display: 'KubeSpanPeerStatus',
    columns: [
      ['Label', '{.label}'],
      ['State', '{.state}'],
    ],
    list: ({ lab, machine }) =>
      peersOf(lab.world, machine).map(({ label, state, lastHandshakeAt }) => ({
        id: hash('sha256', label, 'base64'),
        proto: PeerStatusSpec.encode({
          label,
          state: state === 'up' ? KubespanPeerState.PEER_STATE_UP : KubespanPeerState.PEER_STATE_DOWN,
          lastHandshakeTime: lastHandshakeAt === undefined ? undefined : new Date(lastHandshakeAt),
        }).finish(),
        yaml: { label, state },
      })),
  },
];
