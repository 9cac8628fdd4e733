import { listNodes, type NodeView } from '../../pkg/kube/index.ts';
import { splitAddress } from '../../pkg/net/index.ts';
import { APID_PORT, MEMBER } from '../../pkg/talos/index.ts';
import type { StrayNode } from '../rotation/membership/participation.ts';
import { type AddressClaim, successorsOf } from '../rotation/membership/strays.ts';
import { explicitAddress, type NetworkNode } from './reach/network.ts';
import type { MachineRef, Session } from './session.ts';
import { readingOf } from './unknown.ts';

export const NO_ENDPOINTS = 'the talosconfig has no endpoints';

/** A node in the current node list. */
export interface ListedMachine extends NetworkNode {
  readonly node: NodeView | undefined;
}

/** The cluster's current nodes. */
export interface MachineList {
  readonly machines: readonly ListedMachine[];
  readonly strays: readonly StrayNode[];
  /** Why the Nodes could not be listed. */
  readonly incomplete: string | undefined;
  /** Set if a wrong clock is why the Nodes could not be listed. */
  readonly clocksDiffer?: true;
  /** Set if the call for the Nodes timed out. */
  readonly timedOut?: true;
}

/**
 * Lists the nodes from Kubernetes, trying each control plane until one answers. Talos discovery may be disabled,
 * partial or stale, so it is used only to find nodes that this list lacks (`unlisted.ts`). The gates also compare the
 * control planes with etcd's members. If no API server answers, the previous list is kept and marked incomplete.
 */
export async function listMachines(
  session: Session,
  known: readonly ListedMachine[],
  endpoints: readonly string[],
): Promise<MachineList> {
  const { network } = session;
  network.givenEndpoints = endpoints;
  const asked = candidates(known, endpoints);
  if (asked.length === 0) return { machines: known, strays: [], incomplete: NO_ENDPOINTS };
  const reading = await readingOf(() => session.anyKube(asked, (client) => listNodes(client)));
  if (!reading.known) {
    const incomplete = `no API server listed the Nodes: ${reading.message}`;
    return {
      machines: known,
      strays: [],
      incomplete,
      ...(reading.blamesClock === 'certainly' && { clocksDiffer: true }),
      ...(reading.timedOut && { timedOut: true }),
    };
  }
  const nodes = reading.value;
  const discovered = nodes.every((node) => addressesOf(node).length > 0) ? undefined : await discover(session, asked);
  const strays: StrayNode[] = [];
  const addressed = nodes.flatMap((node): ListedMachine[] => {
    const { name } = node;
    const explicit = explicitAddress(network.access, name);
    const reported = addressesOf(node);
    const [address = explicit && splitAddress(explicit, APID_PORT).host, ...otherAddresses] =
      reported.length > 0 ? reported : (discovered?.get(name) ?? []);
    const role = node.isControlPlane ? 'controlplane' : 'worker';
    if (address) return [{ name, address, otherAddresses, role, node, mayBeShared: node.internalIps.length === 0 }];
    strays.push({ name, role, stray: 'no-address' });
    return [];
  });
  // When finding old Nodes whose address a newer Node has taken, ignore user-set and possibly shared addresses.
  const own = addressed.filter(({ name, mayBeShared }) => !mayBeShared && !explicitAddress(network.access, name));
  const successors = successorsOf(own.map(claimOf));
  const machines = addressed.filter(({ name, role, address }) => {
    const successor = successors.get(name);
    if (successor) strays.push({ name, role, stray: 'left-behind', successor: { name: successor.name, address } });
    return successor === undefined;
  });
  network.nodes = new Map(machines.map((machine) => [machine.name, machine]));
  return { machines: sortMachines(machines), strays, incomplete: undefined };
}

function claimOf({ name, address, node }: ListedMachine): AddressClaim {
  const lastSeenAt = Math.max(node?.leaseRenewedAt ?? 0, node?.heartbeatAt ?? 0, node?.createdAt ?? 0);
  return { name, address, isReady: node?.ready === 'True', lastSeenAt };
}

/** Some cloud providers report only an ExternalIP. */
function addressesOf({ internalIps, externalIps = [] }: NodeView): string[] {
  return [...new Set([...internalIps, ...externalIps])];
}

/** Addresses by node name from Talos discovery, for Nodes that have none. */
async function discover(
  session: Session,
  asked: readonly MachineRef[],
): Promise<ReadonlyMap<string, readonly string[]> | undefined> {
  for (const machine of asked) {
    const members = await readingOf(() => session.talos(machine, (it) => it.list(MEMBER, { deadlineMs: 10_000 })));
    if (members.known) return new Map(members.value.map(({ metadata, spec }) => [metadata.id, spec.addresses]));
  }
  return undefined;
}

function candidates(known: readonly ListedMachine[], endpoints: readonly string[]): MachineRef[] {
  const planes: MachineRef[] = known.filter((machine) => machine.role === 'controlplane');
  const seen = new Set(known.map((machine) => machine.address));
  return [
    ...planes,
    ...endpoints.filter((address) => !seen.has(address)).map((address) => ({ name: address, address })),
  ];
}

/** The endpoints, in place of the Nodes that no API server lists. */
export function standIns(endpoints: readonly string[]): ListedMachine[] {
  return endpoints.map((address) => ({ name: address, address, role: 'controlplane', node: undefined }));
}

/** Control planes first, each group by name. */
function sortMachines(machines: readonly ListedMachine[]): ListedMachine[] {
  return [...machines].sort((a, b) =>
    a.role === b.role ? (a.name < b.name ? -1 : 1) : a.role === 'controlplane' ? -1 : 1,
  );
}
