import { QUORUM_LOST } from '../../../api/v1alpha1/index.ts';
import { isEtcdDown, planesAmong } from '../../rotation/gates/etcd-down.ts';
import type { MachineObservation } from '../../rotation/observation.ts';
import type { EtcdFault } from './facts.ts';

/** The loss of quorum, followed by the control planes that cannot be read. The fault of an only member says enough. */
export function quorumFaults(machines: readonly MachineObservation[]): EtcdFault[] {
  const planes = planesAmong(machines);
  if (planes.length < 2 || !isEtcdDown(planes)) return [];
  const unread = planes.flatMap(({ name: node, talos }): EtcdFault[] => {
    if (talos.known) return [];
    const fault = { kind: 'quorum', node, detail: talos.message } as const;
    if (talos.why !== 'unreachable') return [{ ...fault, message: `${node} cannot be read` }];
    return [{ ...fault, reason: 'NodeUnreachable', message: `${node} is unreachable` }];
  });
  return [{ kind: 'quorum', reason: 'QuorumLost', message: QUORUM_LOST }, ...unread];
}
