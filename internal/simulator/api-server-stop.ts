import { later } from './later.ts';
import type { SimMachine } from './machine.ts';
import { containerId, Refusal } from './talos-answers.ts';
import { endpointsChanged, startApiServer } from './transitions.ts';
import type { World } from './world.ts';

/** Whether the ID in a Restart call names a kube-apiserver container. */
export const namesApiServer = (id: string): boolean => id.startsWith('kube-system/kube-apiserver-');

/**
 * Simulates the Talos `Restart` call on a kube-apiserver container. The process leaves the Service at once, and exits
 * when its watches end or it is killed. The kubelet then starts another container in the same pod, unless it has
 * replaced the pod by then.
 */
export function stopApiServer(world: World, machine: SimMachine, id: string): void {
  const server = machine.plane?.apiServer;
  if (server?.isRunning !== true || !id.endsWith(`:kube-apiserver:${containerId(server.instance)}`))
    throw new Refusal('refused', `container "${id}" not found`);
  const { instance } = server;
  const isSamePod = (): boolean => server.instance === instance && server.pod !== undefined;
  server.readyAt = Number.POSITIVE_INFINITY;
  machine.podsReady['kube-apiserver'] = false;
  endpointsChanged(world, machine);
  world.trace(`${machine.name} kube-apiserver stopping`);
  const restart = (): void => {
    if (!isSamePod()) return;
    if (!machine.kubelet.isRunning) {
      later(world, machine, [1_000, 1_000], restart);
      return;
    }
    // Remember the encryption keys that Talos last wrote to disk across the restart, because the next config's keys are
    // compared with them.
    const rendered = server.dueKeys ?? server.storageKeys;
    startApiServer(world, machine, world.random(`${machine.name}/restart/${instance}`));
    server.dueKeys = rendered;
  };
  later(world, machine, world.timing.apiServerExit, () => {
    if (!isSamePod()) return;
    server.isRunning = false;
    later(world, machine, [500, 1_500], restart);
  });
}
