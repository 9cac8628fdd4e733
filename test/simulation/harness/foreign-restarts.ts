import type { SimMachine, World } from '../../../internal/simulator/index.ts';

/** The kubelet's poll, the stop and the start of an API server take no longer together. */
const RESTART_MS = 45_000;

const causedAt = new WeakMap<SimMachine, number>();

/** Notes that Talos is about to restart a node's API server for a cause that is not Ichor's, and that Ichor cannot see. */
export function noteForeignRestart(world: World, machine: SimMachine): void {
  causedAt.set(machine, world.clock.monotonic());
}

/** Whether such a restart may be in progress. */
export function isInForeignRestart(world: World, machine: SimMachine): boolean {
  return world.clock.monotonic() - (causedAt.get(machine) ?? -RESTART_MS) < RESTART_MS;
}
