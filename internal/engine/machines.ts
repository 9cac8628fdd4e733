import { listNodes, type NodeView } from '../../pkg/kube/index.ts';
import { splitAddress } from '../../pkg/net/index.ts';
import { APID_PORT, MEMBER } from '../../pkg/talos/index.ts';
import { explicitAddress, type NetworkNode } from './reach/network.ts';
import type { MachineRef, Session } from './session.ts';
import { readingOf } from './unknown.ts';

/** One machine of the live list. */
export interface ListedMachine extends NetworkNode {
  readonly node: NodeView | undefined;
}

/** The live list of machines, and why it may not be complete. */
export interface MachineList {
  readonly machines: readonly ListedMachine[];
  readonly incomplete: string | undefined;
}

/**
 * Lists the machines from Kubernetes, asked through each control plane in turn
 * until one answers. Discovery may be off, reduced or stale (P10): it is only asked
 * whom this list lacks (`unlisted.ts`), and the gates compare the control planes with
 * etcd's members. Where no API server answers, the machines of the last list are kept
 * and the list counts as incomplete.
 */
export async function listMachines(
  session: Session,
  known: readonly ListedMachine[],
  endpoints: readonly string[],
): Promise<MachineList> {
  const { network } = session;
  network.givenEndpoints = endpoints;
  const asked = candidates(known, endpoints);
  const reading = await readingOf(() => session.anyKube(asked, (client) => listNodes(client)));
  if (!reading.known) return { machines: known, incomplete: `no API server listed the Nodes: ${reading.message}` };
  const nodes = reading.value;
  const discovered = nodes.every((node) => addressesOf(node).length > 0) ? undefined : await discover(session, asked);
  const homeless: string[] = [];
  const machines = nodes.flatMap((node): ListedMachine[] => {
    const { name } = node;
    const explicit = explicitAddress(network.access, name);
    const reported = addressesOf(node);
    const [address = explicit && splitAddress(explicit, APID_PORT).host, ...otherAddresses] =
      reported.length > 0 ? reported : (discovered?.get(name) ?? []);
    const role = node.isControlPlane ? 'controlplane' : 'worker';
    if (address) return [{ name, address, otherAddresses, role, node, mayBeShared: node.internalIps.length === 0 }];
    homeless.push(name);
    return [];
  });
  network.nodes = new Map(machines.map((machine) => [machine.name, machine]));
  return {
    machines: sortMachines(machines),
    incomplete: homeless.length > 0 ? `Nodes without an address: ${homeless.join(', ')}` : undefined,
  };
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

/** Control planes first, each group by name. */
function sortMachines(machines: readonly ListedMachine[]): ListedMachine[] {
  return [...machines].sort((a, b) =>
    a.role === b.role ? (a.name < b.name ? -1 : 1) : a.role === 'controlplane' ? -1 : 1,
  );
}
