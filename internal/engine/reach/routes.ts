import type { TalosRoute } from '../ports.ts';
import { explicitAddress, type MachineRef, type Network } from './network.ts';

/** A network path to a node's Talos API: either direct, or through another node's apid. */
export interface Route extends TalosRoute {
  /** The control plane or endpoint whose apid forwards the calls. Absent on a direct route. */
  readonly via?: string;
}

/** The route to try first: the user's address for the node, or its address inside the cluster. */
export function defaultRoute(machine: MachineRef, { access, nodes }: Network): Route {
  const explicit = explicitAddress(access, machine.name);
  if (explicit !== undefined) return aliasRoute(machine, explicit);
  return { address: machine.address, verifyName: nodes.get(machine.name)?.mayBeShared };
}

/**
 * A route to a node at another address, as behind NAT or a port forward. TLS verifies the node's address inside the
 * cluster, because its certificate names only that one.
 */
function aliasRoute(machine: MachineRef, address: string): Route {
  return { address, servername: machine.address, verifyName: true };
}

/** The most endpoints to try. A longer list is a `nodes` list of workers, which do not forward calls. */
const MAX_ENDPOINTS = 7;

/** Every network path to a node's Talos API, direct ones first. `routeOf` gives the path in use for a control plane. */
export async function routesTo(
  machine: MachineRef,
  network: Network,
  routeOf: (plane: MachineRef) => Route,
): Promise<Route[]> {
  const aliases = (network.nodes.get(machine.name)?.otherAddresses ?? []).map((each) => aliasRoute(machine, each));
  const planes = network
    .controlPlanes()
    .filter((plane) => plane.name !== machine.name && routeOf(plane).via === undefined)
    .map((plane) => ({ ...routeOf(plane), via: plane.name }));
  const workers = [...network.nodes.values()].filter(({ role }) => role === 'worker');
  const covered = new Set([machine, ...planes, ...workers].map(({ address }) => address));
  const endpoints = (await network.endpoints())
    .filter((address) => !covered.has(address))
    .slice(0, MAX_ENDPOINTS)
    .map((address) => ({ address, via: address }));
  const proxied = [...planes, ...endpoints].map((each) => ({ ...each, node: machine.address, verifyName: true }));
  return [defaultRoute(machine, network), ...aliases, ...proxied];
}

/** Whether two routes dial the same address for the same node. */
export function isSameRoute(a: Route, b: Route): boolean {
  return a.address === b.address && a.node === b.node;
}
