import type { SimMachine } from '../../../internal/simulator/machine.ts';
import type { World } from '../../../internal/simulator/world.ts';
import type { ContainerStatus } from '../../../pkg/talos/index.ts';

/** The containers that a world runs beside the simulator's static pods. */
export interface PodContainers {
  list(machine: SimMachine): ContainerStatus[];
  stop(machine: SimMachine, id: string): void;
}

/** What every Talos client of a world finds in the container runtime, if the world has applications. */
export const POD_CONTAINERS = new WeakMap<World, PodContainers>();
