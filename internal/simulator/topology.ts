import { newNode, type SimMachine } from './machine.ts';
import { leaveEtcd, loseMember } from './membership.ts';
import { powerOff, powerOn } from './transitions.ts';
import type { World } from './world.ts';

/** How a node leaves: `reset` is graceful, as with `talosctl reset`, and `lost` is without warning. */
export type Departure = 'reset' | 'lost';

/** The new name and address of a machine. An omitted field keeps its current value. */
export interface Place {
  readonly name?: string | undefined;
  readonly address?: string | undefined;
}

/** Boots a new machine with an empty disk. It gets a Node, and an etcd member, once its config lets it join. */
export function addNode(world: World, options: Parameters<World['add']>[0]): SimMachine {
  const machine = world.add(options);
  powerOff(world, machine, undefined);
  powerOn(world, machine);
  return machine;
}

/**
 * Destroys a machine and its disk. Its Node and its etcd member stay until someone removes them. Returns false, and does
 * nothing, if etcd would lose its quorum for good.
 */
export function loseNode(world: World, machine: SimMachine): boolean {
  return world.lost.has(machine) || lose(world, machine) !== undefined;
}

/** Destroys a machine and its disk, even if etcd can then only be recovered from a snapshot. */
export function destroyNode(world: World, machine: SimMachine): ReturnType<typeof loseMember> {
  // This also cancels a pending boot.
  powerOff(world, machine, undefined);
  world.lost.add(machine);
  return loseMember(world, machine);
}

/**
 * Destroys a machine, if it still exists, and boots an empty one in its place. With the same name, the new kubelet
 * takes over the Node. With another name, the old Node remains. Returns `undefined` if etcd would lose its quorum.
 */
export function replaceNode(
  world: World,
  machine: SimMachine,
  { config, name = machine.name, address = machine.address }: Place & { readonly config: string },
): SimMachine | undefined {
  if (!loseNode(world, machine)) return undefined;
  const keepsName = name === machine.name;
  if (keepsName || address === machine.address) {
    if (!keepsName) leaveNodeBehind(world, machine);
    if (world.find(machine.name) === machine) world.remove(machine.name);
  }
  const next = world.add({ name, role: machine.role, address, config });
  if (keepsName) next.node = machine.node;
  powerOff(world, next, undefined);
  powerOn(world, next);
  return next;
}

/** Reboots a machine under another address or hostname. It keeps its disk. A new hostname leaves its Node behind. */
export function moveNode(
  world: World,
  machine: SimMachine,
  { name = machine.name, address = machine.address }: Place,
): SimMachine {
  powerOff(world, machine, undefined);
  const moved: SimMachine = { ...machine, name, address };
  if (name !== machine.name) {
    leaveNodeBehind(world, machine);
    moved.node = undefined;
    // Discard the kubelet's client certificate, because it was issued for the old Node name.
    moved.kubelet.clientIssuer = undefined;
  } else if (moved.node !== undefined) moved.node.resourceVersion += 1;
  world.exchange(machine, moved);
  // etcd publishes its name when it starts, and Talos updates its peer URL.
  const member = world.etcd.memberOf(moved);
  world.etcd.members = world.etcd.members.map((each) => (each === member ? { ...each, name, address } : each));
  world.trace(`${name} moves from ${machine.name} (${machine.address}) to ${address}`);
  powerOff(world, moved, world.timing.boot);
  return moved;
}

/** Adds a Ready Node that has no machine and no address, as a virtual kubelet does. */
export function addVirtualNode(world: World, name: string): void {
  const [now, elapsed] = [world.clock.now(), world.clock.monotonic()];
  const node = newNode({ uid: `node-${name}`, bootId: '', ready: 'True', now, elapsed });
  world.strayNodes.set(name, { name, address: '', role: 'worker', version: '', node });
}

function leaveNodeBehind(world: World, { name, address, role, version, node }: SimMachine): void {
  if (node === undefined) return;
  world.strayNodes.set(name, { name, address, role, version, node: { ...node, ready: 'Unknown' } });
}

/** Adds a node with this name, using the saved config of a running node that has the same role. */
export function join(world: World, role: SimMachine['role'], name: string): void {
  const model = world.machines().find((each) => each.role === role && each.isUp);
  if (model !== undefined) addNode(world, { name, role, config: model.persistent });
}

/**
 * Removes a node permanently. `tidyMs` later, an operator removes its etcd member and its Node. A node that is reset
 * leaves etcd first. Nothing happens if etcd would lose its quorum.
 */
export function leave(world: World, machine: SimMachine, how: Departure, tidyMs: number): void {
  const remove = (): void => {
    world.trace(`${machine.name} is deleted`);
    world.remove(machine.name);
  };
  if (how === 'reset' && machine.role === 'controlplane') {
    leaveEtcd(world, machine, () => {
      powerOff(world, machine, undefined);
      world.clock.schedule(tidyMs, remove);
    });
    return;
  }
  const removeMember = lose(world, machine);
  if (removeMember !== undefined) world.clock.schedule(tidyMs, () => removeMember(remove));
}

/**
 * Destroys a machine, and `emptyMs` later boots an empty one with the same name and address. The new machine gets the
 * old one's original (`born`) or latest (`last`) config.
 */
export function replace(
  world: World,
  machine: SimMachine,
  { with: which, emptyMs }: { readonly with: 'born' | 'last'; readonly emptyMs: number },
): void {
  if (lose(world, machine) === undefined) return;
  world.clock.schedule(emptyMs, () => {
    if (world.find(machine.name) !== machine) return;
    replaceNode(world, machine, { config: which === 'born' ? machine.born : machine.persistent });
  });
}

function lose(world: World, machine: SimMachine): ReturnType<typeof loseMember> | undefined {
  if (machine.role === 'controlplane' && !world.etcd.canLose(machine)) {
    world.trace(`${machine.name} stays: etcd would be lost with it`);
    return undefined;
  }
  return destroyNode(world, machine);
}
