import { isApiServerReady, type SimMachine, type World } from '../../../../internal/simulator/index.ts';
import { powerOff, powerOn } from '../../../../internal/simulator/transitions.ts';
import type { Site } from './model.ts';

export { isCordonedByUs as hasIchorsCordon } from '../../ports/foreign-cordon.ts';

/** Turns a node off without a shutdown. */
export function cutPower(site: Site, machine: SimMachine, seconds: number): void {
  site.tell(`${machine.name} loses power`);
  site.powerless.add(machine.name);
  powerOff(site.world, machine, undefined);
  site.world.clock.schedule(seconds * 1_000, () => restorePower(site, machine.name));
}

export function restorePower({ world, powerless, tell }: Site, name: string): void {
  if (!powerless.delete(name)) return;
  tell(`${name} has power again`);
  powerOn(world, world.find(name));
}

/** Whether a node takes no pod, for a reason other than Ichor. */
export function isWithdrawn({ world, powerless }: Pick<Site, 'world' | 'powerless'>, name: string): boolean {
  return powerless.has(name) || world.find(name).node?.isCordonForeign;
}

/** Whether a node's own etcd and kubelet work, and an API server could take its uncordon. */
export function isReleasable(world: World, { isRebooting, kubelet, plane, node, bootId }: SimMachine): boolean {
  const isReady = kubelet.isRunning && node.ready === 'True' && node.bootId === bootId;
  const hasApi = world.planes().some((each) => isApiServerReady(world, each));
  return !isRebooting && isReady && plane?.etcd.isRunning !== false && hasApi;
}
