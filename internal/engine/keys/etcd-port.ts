import { type EtcdClient, EtcdError } from '../../../pkg/etcd/index.ts';
import { etcdClientProfile } from '../../../pkg/pki/index.ts';
import { isLeader } from '../../rotation/context.ts';
import { wallTime } from '../../rotation/wall-time.ts';
import { authoritiesOf, type IssueLeaf } from '../identities.ts';
import { locate } from '../observe/refusals.ts';
import type { Scanner } from './scan.ts';

/** What is needed to connect to etcd's client port. */
export interface EtcdDialer extends Scanner {
  readonly identities: { readonly issue: IssueLeaf };
}

/** A client of the leader's port 2379, or why there is none. That port is often firewalled. */
export async function openEtcd({ session, context, ports, identities }: EtcdDialer): Promise<EtcdClient | string> {
  const node = context.nodes.find(isLeader);
  if (node === undefined) return 'no control plane leads etcd';
  const state = await ports.store.readState();
  const host = locate(node).etcdAddress ?? node.address;
  const trust = authoritiesOf(state, 'etcd');
  let why = '';
  // While its CA is rotated too, etcd accepts the new one, the old one or both.
  for (const ca of [state.record?.targets.etcd, state.bundle.etcd].filter((each) => each !== undefined)) {
    const credentials = await identities.issue(ca, etcdClientProfile({ now: wallTime(context.observation) }));
    try {
      return await session.connections.etcd({ host, trust, credentials });
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      why = error.message;
    }
  }
  return why;
}
