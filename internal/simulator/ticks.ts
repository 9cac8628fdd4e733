import type { SimMachine } from './machine.ts';
import { electVirtualIp } from './virtual-ip.ts';
import type { World } from './world.ts';

/** How often kubelets renew their Leases. This interval and the two below are multiplied by `timing.pace`. */
const LEASE_TICK_MS = 10_000;
const CONTROL_TICK_MS = 2_000;
const PUBLISH_TICK_MS = 60_000;

/** Starts the cluster's periodic loops, which never end. */
export function startTicks(world: World): void {
  const { pace } = world.timing;
  every(world, CONTROL_TICK_MS * pace, () => {
    world.etcd.update();
    electVirtualIp(world);
    world.kubernetes.control(world);
  });
  every(world, (LEASE_TICK_MS * pace) / 5, beats(world));
  every(world, (PUBLISH_TICK_MS * pace) / 4, publishes(world));
}

function every(world: World, ms: number, act: () => void): void {
  world.clock.schedule(ms, () => {
    act();
    every(world, ms, act);
  });
}

/** Staggers the kubelets' heartbeats across the ten-second interval. */
function beats(world: World): () => void {
  let turn = 0;
  return () => {
    turn = (turn + 1) % 5;
    world.machines().forEach((machine, index) => {
      if (index % 5 === turn) world.kubernetes.heartbeat(world, machine);
    });
  };
}

/**
 * Returns the periodic task in which API servers add their CAs to the extension-apiserver-authentication ConfigMap.
 * Each does so once a minute, and soon after it starts.
 */
function publishes(world: World): () => void {
  const published = new Map<string, number>();
  let turn = 0;
  return () => {
    turn = (turn + 1) % 4;
    const due = (machine: SimMachine, index: number): boolean =>
      index % 4 === turn || published.get(machine.name) !== machine.plane?.apiServer.instance;
    const servers = world.planes().filter(due);
    for (const machine of servers) published.set(machine.name, machine.plane?.apiServer.instance ?? 0);
    world.kubernetes.publish(world, servers);
  };
}
