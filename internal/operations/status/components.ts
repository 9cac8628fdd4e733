import { splitAddress } from '../../../pkg/net/index.ts';
import { isKnown, type KnownMachine } from '../../rotation/context.ts';
import type { Blocker } from '../../rotation/decision.ts';
import { etcdIsWhole, memberFault } from '../../rotation/gates/etcd-is-whole.ts';
import type { MachineObservation, Observation } from '../../rotation/observation.ts';
import { contextOf } from '../../rotation/tracks.ts';
import type { Components, EtcdFault } from './facts.ts';

/**
 * The faults of etcd, the API servers and the Nodes, from the readings that the gates use. A node that cannot be read
 * has its own finding, and an API server is not blamed for the etcd member that it depends on.
 */
export function componentsOf(observation: Observation): Components {
  const known = observation.machines.filter(isKnown);
  const etcd = etcdFaults(observation, known.filter(runsSettledEtcd));
  const isSick = (name: string): boolean => etcd.some(({ kind, node }) => kind === 'member' && node === name);
  const others = known.filter((each) => isListed(observation, each) && !isSick(each.name));
  return {
    etcd,
    notReady: others.flatMap(unreadiness),
    silentApiServers: others
      .filter(runsSettledEtcd)
      .flatMap(({ name, apiServer }) => (apiServer?.known === false ? [{ name, error: apiServer.message }] : [])),
    unreadPlanes: observation.machines
      .filter((each) => each.role === 'controlplane' && !isKnown(each))
      .map(({ name }) => name),
    addresses: new Map(known.map(({ name, address }) => [name, splitAddress(address, 0).host])),
    hasReadyApiServer: known.some(({ apiServer }) => apiServer?.known && apiServer.value.ready),
  };
}

/** Whether this is a Node. If the Nodes cannot be listed, a drift report has endpoint addresses in their place. */
export function isListed({ machinesIncomplete }: Observation, { name, address }: MachineObservation): boolean {
  return machinesIncomplete === undefined || name !== address;
}

/** An endpoint counts as a control plane only if its config says so. */
function runsSettledEtcd({ role, talos: { value } }: KnownMachine): boolean {
  return role === 'controlplane' && value.apiServerPort !== undefined && !value.etcdRestart?.isDue;
}

function etcdFaults(observation: Observation, asked: readonly KnownMachine[]): EtcdFault[] {
  const faults = asked.flatMap((machine) => {
    const blocker = memberFault(machine);
    return blocker === undefined ? [] : [faultOn(machine, blocker)];
  });
  // Every member reports the same alarms.
  const alarm = faults.find(({ kind }) => kind === 'alarm');
  if (faults.length > 0) return faults.filter((each) => each.kind !== 'alarm' || each === alarm);
  if (observation.machinesIncomplete !== undefined) return [];
  const cutOff = new Set(observation.machines.map(({ name }) => name));
  for (const { name } of asked) cutOff.delete(name);
  const blocker = etcdIsWhole({ ...contextOf(observation), cutOff });
  return blocker === undefined ? [] : [{ kind: 'membership', message: blocker.message }];
}

function faultOn({ name: node, talos }: KnownMachine, { reason, message }: Blocker): EtcdFault {
  if (reason === 'EtcdAlarm') return { kind: 'alarm', node, message };
  const { etcd, etcdService } = talos.value;
  // Talos still calls a hung etcd healthy for up to 35 seconds.
  if (etcd?.known === false && etcdService?.running && etcdService.healthy)
    return { kind: 'member', node, message: `etcd on ${node} does not report its status`, detail: etcd.message };
  return { kind: 'member', node, message };
}

function unreadiness({ name, node, apiServer }: MachineObservation): Components['notReady'] {
  const isApiServer = apiServer?.known === true && !apiServer.value.ready;
  return isApiServer || (node.known && !node.value?.ready) ? [{ name, isApiServer }] : [];
}
