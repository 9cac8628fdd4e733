import { writeConfiguration } from '../../../../internal/simulator/index.ts';
import { powerOff, powerOn } from '../../../../internal/simulator/transitions.ts';
import type { Pod, Site } from './model.ts';
import { memoryOf, podsOf } from './room.ts';

const DELAY_MS = 120_000;

/** Orders the cluster's one extra worker, once a pod that could run there finds no node. */
export function autoscale(site: Site): void {
  const { world, room } = site;
  const needsWorker = ({ app: { spec, disks }, slot, node, nominated }: Pod): boolean => {
    const isTied = spec.onControlPlanes || spec.placement === 'pinned' || disks.has(slot);
    return !node && !nominated && !isTied && memoryOf(spec) <= room.nodeMemory;
  };
  if (!room.autoscales || !podsOf(site).some(needsWorker)) return;
  room.autoscales = false;
  world.clock.schedule(DELAY_MS, () => addWorker(site));
}

/** Its config has the first bundle, so it can join only while no secret of a worker rotates. */
function addWorker({ world, tell }: Site): void {
  const name = `w${world.machines().length - world.planes().length + 1}`;
  const config = writeConfiguration({ role: 'worker', shape: 'typed', bundle: world.bundle, hostname: name });
  const machine = world.add({ name, role: 'worker', config });
  tell(`the autoscaler adds ${name}`);
  powerOff(world, machine, undefined);
  powerOn(world, machine);
}
