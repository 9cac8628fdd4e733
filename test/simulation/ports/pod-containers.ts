import { volumesOn } from '../../../internal/simulator/kubelet-volumes.ts';
import type { SimMachine } from '../../../internal/simulator/machine.ts';
import {
  containerStatusesOf,
  stopWorkloadContainer,
  workloadContainers,
} from '../../../internal/simulator/pod-containers.ts';
import type { FindVolumes } from '../../../internal/simulator/pod-volumes.ts';
import type { World } from '../../../internal/simulator/world.ts';
import type { ContainerStatus } from '../../../pkg/talos/index.ts';

/** The pods that a world runs beside the simulator's static pods. */
export interface PodContainers {
  list(machine: SimMachine): ContainerStatus[];
  stop(machine: SimMachine, id: string): void;
  volumes(machine: SimMachine): FindVolumes;
}

/** What every Talos client of a world finds on the nodes, if the world has applications. */
export const POD_CONTAINERS = new WeakMap<World, PodContainers>();

/** The pods of a world's applications, or else those of the simulator's own workloads. */
export function podsOf(world: World): PodContainers {
  return (
    POD_CONTAINERS.get(world) ?? {
      list: (machine) => containerStatusesOf(workloadContainers(world, machine)),
      stop: (machine, id) => stopWorkloadContainer(world, machine, id),
      volumes: (machine) => volumesOn(world, machine),
    }
  );
}
