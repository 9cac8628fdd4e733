import type { KubeClient } from '../../../pkg/kube/index.ts';
import type { MachineObservation } from '../../rotation/observation.ts';
import type { Session } from '../session.ts';

/** Runs `work` against this node's API server and no other, because each one loads its keys separately. */
export function onOwnServer<T>(
  session: Session,
  node: MachineObservation,
  work: (client: KubeClient) => Promise<T>,
): Promise<T> {
  const hasNoRoute = node.apiServer?.known === true && node.apiServer.value.indirect === true;
  return hasNoRoute ? session.tunnelledKube(node, work) : session.kube(node, work);
}
