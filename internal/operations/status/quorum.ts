import { QUORUM_LOST } from '../../../api/v1alpha1/index.ts';
import { isKnown, type KnownMachine } from '../../rotation/context.ts';
import { memberFault } from '../../rotation/gates/etcd-is-whole.ts';
import type { MachineObservation } from '../../rotation/observation.ts';
import { hasTimedOut } from '../../rotation/timeouts.ts';
import type { EtcdFault } from './facts.ts';

/** The control planes. An endpoint counts as one unless its config says otherwise. */
export function planesAmong(machines: readonly MachineObservation[]): MachineObservation[] {
  return machines.filter(
    ({ role, talos }) => role === 'controlplane' && (!talos.known || talos.value.apiServerPort !== undefined),
  );
}

/**
 * The loss of quorum, followed by the control planes that cannot be read. Empty unless some member can be read, none
 * of those is healthy, and no API server is ready. The fault of an only member says enough.
 */
export function quorumFaults(machines: readonly MachineObservation[]): EtcdFault[] {
  const planes = planesAmong(machines);
  const read = planes.filter(isKnown);
  const isDown = (plane: MachineObservation): boolean =>
    memberFault(plane)?.reason === 'EtcdNotWhole' && !(plane.apiServer?.known && plane.apiServer.value.ready);
  if (planes.length < 2 || read.length === 0 || !read.every(isDown) || read.every(mayOnlyBeSlow)) return [];
  const unread = planes.flatMap(({ name: node, talos }): EtcdFault[] => {
    if (talos.known) return [];
    const fault = { kind: 'quorum', node, detail: talos.message } as const;
    if (talos.why !== 'unreachable') return [{ ...fault, message: `${node} cannot be read` }];
    return [{ ...fault, reason: 'NodeUnreachable', message: `${node} is unreachable` }];
  });
  return [{ kind: 'quorum', reason: 'QuorumLost', message: QUORUM_LOST }, ...unread];
}

/** Talos calls the member healthy, and only Ichor's own call for its status has timed out. */
function mayOnlyBeSlow({ talos: { value } }: KnownMachine): boolean {
  return value.etcdService?.healthy === true && hasTimedOut(value.etcd);
}
