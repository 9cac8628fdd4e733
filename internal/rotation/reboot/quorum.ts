import { type Context, controlPlanes, hasHealthyEtcd, isKnown } from '../context.ts';
import type { MachineObservation } from '../observation.ts';

/** The number of etcd's voters. It exceeds that of the control planes if one is not listed, or has left its member. */
function votersOf(context: Context): number {
  const planes = controlPlanes(context);
  const listed = planes
    .filter(isKnown)
    .map(({ talos: { value } }) => (value.etcd?.known ? value.etcd.value.members.filter((each) => !each.learner) : []));
  return Math.max(planes.length, ...listed.map(({ length }) => length));
}

/** Whether the node's etcd process runs, healthy or not. */
export function runsEtcd({ talos }: MachineObservation): boolean {
  return talos.known && talos.value.etcdService?.running === true;
}

/**
 * Whether etcd has a quorum that it would lose while this node reboots. An unhealthy member that runs may still vote,
 * as when only Talos cannot ask it. If it is unhealthy or `mayRefusePeers`, it may also be why the others are
 * unhealthy, so each one that runs counts.
 */
export function rebootCostsQuorum(context: Context, node: MachineObservation, mayRefusePeers = false): boolean {
  const planes = controlPlanes(context);
  if (node.role === 'worker' || !runsEtcd(node) || !planes.some(hasHealthyEtcd)) return false;
  const counts = mayRefusePeers || !hasHealthyEtcd(node) ? runsEtcd : hasHealthyEtcd;
  return planes.filter((each) => each.name !== node.name && counts(each)).length * 2 <= votersOf(context);
}

/** Whether Ichor may advise this node's reboot. With one or two members, no reboot of one keeps the quorum. */
export function mayAdviseReboot(context: Context, node: MachineObservation, mayRefusePeers = false): boolean {
  return votersOf(context) <= 2 || !rebootCostsQuorum(context, node, mayRefusePeers);
}
