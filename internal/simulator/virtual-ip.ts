import { later } from './later.ts';
import type { SimMachine } from './machine.ts';
import type { World } from './world.ts';

/** The address that control planes share if their configs have a virtual IP. */
export const VIRTUAL_IP = '10.5.0.250';

/** How long an unreachable control plane stays in the virtual IP election: the lease of its etcd session. */
const LEASE_MS = 60_000;

interface Candidate {
  readonly machine: SimMachine;
  readonly boot: number;
  renewedAt: number;
}

/** The candidates for the virtual IP in each cluster, in the order in which they joined the election in etcd. */
const queues = new WeakMap<World['etcd'], Candidate[]>();

/**
 * Updates the election. A control plane campaigns once its etcd is healthy, whatever its API server does. It leaves when
 * its etcd stops or a shutdown begins. One that loses power or its network keeps its place until its lease expires.
 */
export function electVirtualIp(world: World): readonly Candidate[] {
  const now = world.clock.monotonic();
  const queue = (queues.get(world.etcd) ?? []).filter((candidate) => {
    const { machine, boot, renewedAt } = candidate;
    if (machine.boot !== boot || machine.isCutOff) return now - renewedAt < LEASE_MS * world.timing.pace;
    candidate.renewedAt = now;
    return !machine.isRebooting && machine.plane?.etcd.isRunning === true;
  });
  for (const machine of world.planes().filter(hasVirtualIp)) {
    const isQueued = queue.some((each) => each.machine === machine && each.boot === machine.boot);
    if (isQueued || machine.isRebooting || machine.isCutOff || !world.etcd.isHealthy(machine)) continue;
    // A node that still holds the virtual IP from an earlier boot gives it up, and joins the end of the queue.
    if (queue[0]?.machine === machine) queue.shift();
    queue.push({ machine, boot: machine.boot, renewedAt: now });
  }
  queues.set(world.etcd, queue);
  return queue;
}

function hasVirtualIp({ config }: SimMachine): boolean {
  return config.includes(VIRTUAL_IP);
}

/** The control plane that currently holds the virtual IP. */
export function virtualIpHolder(world: World): SimMachine | undefined {
  const [first] = electVirtualIp(world);
  return first?.machine.boot === first?.boot ? first?.machine : undefined;
}

/**
 * Makes a node give up the virtual IP and rejoin the election. Talos does this when the kubelet stops, because the
 * statuses of the static pods disappear.
 */
export function releaseVirtualIp(world: World, machine: SimMachine): void {
  if (!hasVirtualIp(machine) || virtualIpHolder(world) !== machine) return;
  later(world, machine, [1_200 * world.timing.pace, 2_100 * world.timing.pace], () => {
    if (virtualIpHolder(world) !== machine) return;
    queues.get(world.etcd)?.shift();
    world.trace(`the virtual IP moves from ${machine.name} to ${virtualIpHolder(world)?.name}`);
  });
}
