import { setTimeout as sleep } from 'node:timers/promises';
import { readMachineConfig } from '../../pkg/machineconfig/index.ts';
import { APID_PORT } from '../../pkg/talos/index.ts';
import type { SimMachine } from '../simulator/index.ts';
import { addNode, destroyNode, loseNode, moveNode, replaceNode } from '../simulator/topology.ts';
import { canListen, type LabAddresses } from './addresses.ts';
import { checkBootable } from './bootable.ts';
import { machineNamed } from './faults.ts';
import { LabError } from './lab-error.ts';
import type { LabWorld } from './served.ts';

type Role = SimMachine['role'];

/** A change to the nodes of a lab. `config` is the text of a machine config. */
export type NodeChange =
  | { readonly do: 'add'; readonly role: string; readonly config?: string | undefined }
  | {
      readonly do: 'replace';
      readonly machine: string;
      readonly name?: string | undefined;
      readonly config?: string | undefined;
    }
  | { readonly do: 'move'; readonly machine: string; readonly name?: string | undefined };

/** The node that was added, replaced or moved. */
export type ChangedNode = Pick<SimMachine, 'name' | 'role' | 'address'>;

/** How many addresses a lab has for each role. */
const ADDRESSES: Readonly<Record<Role, number>> = { controlplane: 19, worker: 60 };

/** How long to wait for a replaced node's servers to release their ports, before its replacement starts. */
const RELEASE_MS = 200;

/** Adds, replaces or moves a node. Errors: `usage` for a wrong name, role or config; `refused`; `addresses`. */
export async function changeNodes(lab: LabWorld, addresses: LabAddresses, change: NodeChange): Promise<ChangedNode> {
  const { name, role, address } = await boot(lab, addresses, change);
  lab.changed();
  return { name, role, address };
}

async function boot(lab: LabWorld, addresses: LabAddresses, change: NodeChange): Promise<SimMachine> {
  const { world } = lab;
  if (change.do === 'add') {
    const { role } = change;
    if (role !== 'controlplane' && role !== 'worker')
      throw new LabError('usage', `unknown role "${role}"; valid roles: controlplane, worker`);
    const config = change.config ?? world.machines().find((each) => each.role === role && each.isUp)?.persistent;
    if (config === undefined)
      throw new LabError('usage', `no ${role} is running to copy the config of`, 'Pass --config.');
    const place: ChangedNode = { ...(await freePlace(lab, addresses, role)), role };
    await learn(lab, place, config);
    return addNode(world, { ...place, config });
  }
  const machine = machineNamed(world, change.machine);
  const { role } = machine;
  const name = change.name ?? machine.name;
  if (name !== machine.name) checkNewName(lab, name);
  if (change.do === 'move') {
    if (!machine.isUp) throw new LabError('refused', `${machine.name} is not up`);
    const { address } = name === machine.name ? await freePlace(lab, addresses, role) : machine;
    await learn(lab, { name, role, address }, machine.persistent);
    return moveNode(world, machine, { name, address });
  }
  const config = change.config ?? machine.persistent;
  await learn(lab, { name, role, address: machine.address }, config);
  // The user has already powered this node off, so destroy it even if etcd loses its quorum for good.
  if (!machine.isUp) destroyNode(world, machine);
  if (loseNode(world, machine)) {
    lab.changed();
    await sleep(RELEASE_MS);
  }
  const next = replaceNode(world, machine, { name, config });
  if (next !== undefined) return next;
  const advice = `To rehearse a restore, first run: ichor lab break power-loss ${machine.name}`;
  throw new LabError('refused', `etcd would lose its quorum for good without ${machine.name}`, advice);
}

/** Checks a config, and prepares the certificates of the node that boots with it. */
async function learn({ certificates, world }: LabWorld, node: ChangedNode, config: string): Promise<void> {
  const { role } = readMachineConfig(config, 'the machine config');
  if (role !== node.role) throw new LabError('usage', `the machine config is that of a ${role}, not of a ${node.role}`);
  checkBootable({ ...node, config }, world.machines()[0]?.version ?? '');
  await certificates.learn(node, config);
}

function isTaken({ world }: LabWorld, name: string): boolean {
  return world.find(name) !== undefined || world.strayNodes.has(name);
}

function checkNewName(lab: LabWorld, name: string): void {
  if (!/^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/.test(name) || name === 'cluster')
    throw new LabError('usage', `"${name}" is not a valid hostname`);
  if (isTaken(lab, name)) throw new LabError('usage', `the lab already has a node ${name}`);
}

/** Finds the first unused name and the first unused address for a new node of this role. */
async function freePlace(lab: LabWorld, addresses: LabAddresses, role: Role): Promise<Omit<ChangedNode, 'role'>> {
  const numbers = Array.from({ length: ADDRESSES[role] }, (_, index) => index + 1);
  const name = numbers
    .map((number) => `${role === 'worker' ? 'w' : 'cp'}${number}`)
    .find((each) => !isTaken(lab, each));
  const address = numbers
    .map(role === 'worker' ? addresses.worker : addresses.controlPlane)
    .find((each) => lab.world.at(each) === undefined);
  if (name === undefined || address === undefined)
    throw new LabError('refused', `a lab has room for ${ADDRESSES[role]} nodes of the role ${role}`);
  if (lab.network.proxy === undefined && !(await canListen({ host: address, port: APID_PORT }))) {
    const advice = 'Free that port, or start a new lab with all the nodes that you need.';
    throw new LabError('addresses', `cannot listen on ${address}:${APID_PORT}`, advice);
  }
  return { name, address };
}
