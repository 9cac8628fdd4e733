import { isRepair, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import { mayBeRestarting, mayBeRestartingEtcd } from '../../rotation/broken.ts';
import { type Context, controlPlanes, isKnown, type KnownMachine } from '../../rotation/context.ts';
import type { Blocker } from '../../rotation/decision.ts';
import { hasStoppedEtcd } from '../../rotation/gates/etcd-down.ts';
import { etcdIsWhole, memberFault } from '../../rotation/gates/etcd-is-whole.ts';
import { wrongLabels } from '../../rotation/membership/role-labels.ts';
import type { MachineObservation, Observation } from '../../rotation/observation.ts';
import { hostOf } from '../../rotation/remedies/talosctl.ts';
import { contextOf } from '../../rotation/tracks.ts';
import type { Components, EtcdFault } from './facts.ts';
import { quorumFaults } from './quorum.ts';

/**
 * The faults of etcd, the API servers and the Nodes, from the readings that the gates use. A node that cannot be read
 * has its own finding, and an API server is not blamed for the etcd member that it depends on. If no Node
 * could be listed, only etcd is judged, on the `endpoints`.
 */
export function componentsOf(observation: Observation, endpoints?: readonly MachineObservation[]): Components {
  const machines = endpoints ?? observation.machines;
  const known = machines.filter(isKnown);
  const faults = etcdFaults(observation, known.filter(runsSettledEtcd));
  const etcd = faults.length > 0 ? [...quorumFaults(machines), ...faults] : [];
  const isSick = (name: string): boolean => etcd.some(({ kind, node }) => kind === 'member' && node === name);
  const others = endpoints ? [] : known.filter(({ name }) => !isSick(name));
  return {
    etcd,
    notReady: others.flatMap(unreadiness),
    silentApiServers: others.filter(runsSettledEtcd).flatMap(silence),
    unreadPlanes: machines.filter((each) => each.role === 'controlplane' && !isKnown(each)).map(({ name }) => name),
    addresses: addressesByName(known),
    hasReadyApiServer: known.some(({ apiServer }) => apiServer?.known && apiServer.value.ready),
  };
}

/**
 * Like `componentsOf`, during an operation. It leaves out the Nodes and etcd's membership, which the operation reports
 * itself, and whatever a restart or a reboot in progress explains. A repair starts from an unhealthy cluster.
 */
export function componentsDuring(
  observation: Observation,
  operation: TalosOperation,
  endpoints?: readonly MachineObservation[],
): Components {
  if (isRepair(operation.spec)) return { notReady: [] };
  // No step of a rotation costs three or more members their quorum.
  if (endpoints && endpoints.length > 2 && quorumFaults(endpoints).length > 0)
    return componentsOf(observation, endpoints);
  const context = contextOf({ ...observation, operation });
  const planes = controlPlanes(context)
    .filter(isKnown)
    .filter(({ talos }) => talos.value.apiServerPort !== undefined);
  const defragmenting = operation.status.keyRotation?.cleanup?.defragmenting;
  const steady = planes.filter((plane) => !mayBeRestartingEtcd(context, plane) && plane.name !== defragmenting);
  const etcd = memberFaults(steady);
  const servers = steady
    .filter((plane) => !(mayBeRestarting(context, plane) && isLatestChange(context, plane)))
    .filter(({ name }) => !etcd.some(({ kind, node }) => kind === 'member' && node === name));
  return {
    etcd,
    notReady: servers.flatMap(unreadiness).filter(({ isApiServer }) => isApiServer),
    silentApiServers: servers.flatMap(silence),
    addresses: addressesByName(planes),
  };
}

function addressesByName(nodes: readonly MachineObservation[]): Map<string, string> {
  return new Map(nodes.map((node) => [node.name, hostOf(node)]));
}

/** A control plane's restart is over once another node has changed, or the stage has ended. */
function isLatestChange({ status }: Context, { name }: KnownMachine): boolean {
  const own = status.applied.find(({ machine }) => machine === name)?.appliedAt ?? '';
  const others = [status.stageStartedAt, status.etcdRestartedAt, ...status.applied.map(({ appliedAt }) => appliedAt)];
  return others.every((time = '') => time <= own);
}

function silence({ name, apiServer }: MachineObservation): NonNullable<Components['silentApiServers']> {
  return apiServer?.known === false ? [{ name, error: apiServer.message }] : [];
}

/** Whether this is a Node. If the Nodes cannot be listed, a drift report has endpoint addresses in their place. */
export function isListed({ machinesIncomplete }: Observation, { name, address }: MachineObservation): boolean {
  return machinesIncomplete === undefined || name !== address;
}

/** An endpoint counts as a control plane only if its config says so. */
function runsSettledEtcd({ role, talos: { value } }: KnownMachine): boolean {
  return role === 'controlplane' && value.apiServerPort !== undefined && !value.etcdRestart?.isDue;
}

function memberFaults(asked: readonly KnownMachine[]): EtcdFault[] {
  const faults = asked.flatMap((machine) => {
    const blocker = memberFault(machine);
    return blocker === undefined ? [] : [faultOn(machine, blocker)];
  });
  // Every member reports the same alarms.
  const alarm = faults.find(({ kind }) => kind === 'alarm');
  return faults.filter((each) => each.kind !== 'alarm' || each === alarm);
}

function etcdFaults(observation: Observation, asked: readonly KnownMachine[]): EtcdFault[] {
  const faults = memberFaults(asked);
  if (faults.length > 0 || observation.machinesIncomplete !== undefined) return faults;
  // A wrong label has its own finding, and makes the members differ from the control planes.
  if (wrongLabels(observation).length > 0) return [];
  const cutOff = new Set(observation.machines.map(({ name }) => name));
  for (const { name } of asked) cutOff.delete(name);
  const blocker = etcdIsWhole({ ...contextOf(observation), cutOff });
  return blocker === undefined ? [] : [{ kind: 'membership', message: blocker.message }];
}

function faultOn(machine: KnownMachine, { reason, message }: Blocker): EtcdFault {
  const { name: node, talos } = machine;
  if (reason === 'EtcdAlarm') return { kind: 'alarm', node, message };
  const { etcd, etcdService } = talos.value;
  // Talos still calls a hung etcd healthy for up to 35 seconds.
  if (etcd?.known === false && etcdService?.running && etcdService.healthy)
    return { kind: 'member', node, message: `etcd on ${node} does not report its status`, detail: etcd.message };
  return { kind: 'member', node, message, ...(hasStoppedEtcd(machine) && { isStopped: true }) };
}

function unreadiness({ name, node, apiServer }: MachineObservation): Components['notReady'] {
  const isApiServer = apiServer?.known === true && !apiServer.value.ready;
  return isApiServer || (node.known && !node.value?.ready) ? [{ name, isApiServer }] : [];
}
