import { isRepair, QUORUM_LOST, type Reason } from '../../../api/v1alpha1/index.ts';
import { isKnown, type KnownMachine } from '../context.ts';
import type { Blocker } from '../decision.ts';
import type { MachineObservation, Observation } from '../observation.ts';
import { hasTimedOut } from '../timeouts.ts';
import { memberFault } from './etcd-is-whole.ts';

/** The control planes. An endpoint counts as one unless its config says otherwise. */
export function planesAmong(machines: readonly MachineObservation[]): MachineObservation[] {
  return machines.filter(
    ({ role, talos }) => role === 'controlplane' && (!talos.known || talos.value.apiServerPort !== undefined),
  );
}

/** The control planes that were asked. If no Node was ever listed, the endpoints stand in for them. */
export function askedPlanes({ machines, endpoints = machines }: Observation): MachineObservation[] {
  return planesAmong(endpoints);
}

/** Whether some member of etcd can be read, none of those is healthy, and no API server is ready. */
export function isEtcdDown(planes: readonly MachineObservation[]): boolean {
  const read = planes.filter(isKnown);
  const isDown = (plane: MachineObservation): boolean =>
    memberFault(plane)?.reason === 'EtcdNotWhole' && !(plane.apiServer?.known && plane.apiServer.value.ready);
  return read.length > 0 && read.every(isDown) && !read.every(mayOnlyBeSlow);
}

/** Whether three or more members are without a quorum. No step of a rotation does that, as each changes one of them. */
export function hasLostMajority(observation: Observation): boolean {
  const planes = askedPlanes(observation);
  return planes.length > 2 && isEtcdDown(planes);
}

/** Talos calls the member healthy, and only Ichor's own call for its status has timed out. */
function mayOnlyBeSlow({ talos: { value } }: KnownMachine): boolean {
  return value.etcdService?.healthy === true && hasTimedOut(value.etcd);
}

/** Whether the node answers, and its etcd process does not run. */
export function hasStoppedEtcd({ talos }: MachineObservation): boolean {
  return talos.known && talos.value.etcdService?.running !== true;
}

/** What the gates find first while etcd is down. */
const SYMPTOMS: ReadonlySet<Reason> = new Set<Reason>([
  'ApiServerNotReady',
  'EtcdNotWhole',
  'KubernetesUnknown',
  'MachineListIncomplete',
]);

/** Puts the cause before the symptom, if no API server lists the Nodes because etcd is down. */
export function blamingEtcd<Found extends Blocker>(observation: Observation, found: Found): Found {
  // A repair starts from such a cluster, and has its own words for it.
  if (isRepair(observation.operation.spec)) return found;
  const planes = askedPlanes(observation);
  if (!SYMPTOMS.has(found.reason) || observation.machinesIncomplete === undefined || !isEtcdDown(planes)) return found;
  // A member that runs is unhealthy because of the others.
  const causes = planes.filter((each) => !isKnown(each) || hasStoppedEtcd(each));
  const blamed = causes.length > 0 ? causes : planes;
  const faults = blamed.flatMap((each) => memberFault(each)?.message.replace(/; expected .*/, '') ?? []);
  const node = blamed[0]?.name;
  const isShared = planes.length > 1;
  const parts = [...(isShared ? [QUORUM_LOST] : []), ...faults.filter((each) => !found.message.includes(each))];
  return {
    ...found,
    reason: 'EtcdNotWhole',
    message: [...parts, found.message].join('; '),
    subject: { node },
    awaits: isShared ? 'waiting for etcd to regain its quorum' : `waiting for etcd on ${node}`,
  };
}
