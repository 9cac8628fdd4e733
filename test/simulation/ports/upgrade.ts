import { isApiServerReady } from '../../../internal/simulator/api-server-health.ts';
import type { SimMachine } from '../../../internal/simulator/machine.ts';
import { beginReboot } from '../../../internal/simulator/transitions.ts';
import type { World } from '../../../internal/simulator/world.ts';
import { cordonByOthers } from './foreign-cordon.ts';

/** The longest time that Talos spends on a drain. */
const DRAIN_MS = 300_000;
/**
 * The upgrade's polling interval. It is shorter than any boot, so that the version changes while the machine is down.
 */
const LOOK_MS = 500;

/** `talosctl upgrade`: Talos cordons and drains, boots the other version, and uncordons if the cordon was its own. */
export function upgrade(world: World, machine: SimMachine, version: string): void {
  if (!machine.isUp || machine.isCutOff || machine.isRebooting || !hasApi(world)) return;
  const { boot, name } = machine;
  // Talos runs one upgrade or reboot at a time, so the node refuses reboot requests as `locked` from now on.
  machine.isRebooting = true;
  world.trace(`${name} upgrade begins`);
  const uncordon = machine.node?.unschedulable === false ? cordonByOthers(world, machine) : undefined;
  const drainEndsAt = world.clock.monotonic() + DRAIN_MS;
  const isDown = (): boolean => machine.boot !== boot;
  const isDrained = (): boolean => isDown() || evictFrom(world, machine) || world.clock.monotonic() >= drainEndsAt;
  const isBack = (): boolean => isDown() && world.find(name)?.isUp !== false && hasApi(world);

  when(world, isDrained, () => {
    // If the node lost power in the meantime, the upgrade was not installed.
    if (isDown()) return;
    machine.isRebooting = false;
    beginReboot(world, machine);
    when(world, isDown, () => {
      machine.version = version;
      world.trace(`${name} has Talos ${version}`);
    });
  });
  if (uncordon !== undefined) when(world, isBack, uncordon);
}

/** Evicts the pods that disruption budgets allow. Returns whether the node is empty. */
function evictFrom(world: World, { name }: SimMachine): boolean {
  const { workloads } = world.kubernetes;
  const pods = workloads.pods.filter((pod) => pod.node === name && pod.owner === 'Deployment');
  for (const pod of pods) if (hasApi(world) && workloads.held(world, pod) === undefined) workloads.evict(world, pod);
  return pods.length === 0;
}

function hasApi(world: World): boolean {
  return world.planes().some((plane) => isApiServerReady(world, plane));
}

function when(world: World, isTime: () => boolean, act: () => void): void {
  if (isTime()) act();
  else world.clock.schedule(LOOK_MS, () => when(world, isTime, act));
}
