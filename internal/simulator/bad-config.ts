import { stopEtcd } from './disturbances.ts';
import { storageKeysOf } from './encryption.ts';
import type { SimMachine, Stoppable } from './machine.ts';
import { prints } from './material.ts';
import { startMember } from './membership.ts';
import { restartKubelet, restartStaticPods } from './transitions.ts';
import type { World } from './world.ts';

/** A node on which a change of the config stops one service, until that change is taken back. */
export interface BadConfig {
  readonly stops: Stoppable;
  /** The change that does it: other trusted CAs, another issuing Talos CA, or other keys. */
  readonly by: keyof typeof INPUTS;
  /** The service stays down after the rollback, until the node reboots. */
  readonly needsReboot?: boolean;
}

const INPUTS = {
  cas: ({ taken: { talos, kubelet, aggregator, etcd } }: SimMachine): unknown =>
    [talos.accepted, kubelet, aggregator?.accepted, etcd?.bundle].map((cas = []) => prints(cas).toSorted()),
  issuer: ({ view }: SimMachine): unknown => view.talos.issuing?.fingerprint,
  keys: ({ config, view }: SimMachine): unknown => [storageKeysOf(config), view.serviceAccount],
};

/** Makes the node's service fail under every config that differs from the present one in the given way. */
export function breakOnChange(world: World, machine: SimMachine, { stops, by, needsReboot }: BadConfig): void {
  const inputs = (): string => JSON.stringify(INPUTS[by](machine));
  const good = inputs();
  let stoppedInBoot: number | undefined;
  machine.onConfigLoaded = () => {
    const isBad = inputs() !== good;
    if (isBad) stoppedInBoot = machine.boot;
    const isStopped = isBad || (needsReboot === true && stoppedInBoot === machine.boot);
    if (isStopped === (machine.stoppedByConfig !== undefined)) return;
    machine.stoppedByConfig = isStopped ? stops : undefined;
    world.trace(`${machine.name} ${stops} ${isStopped ? 'is stopped by its config' : 'can start again'}`);
    if (isStopped) stop(world, machine, stops);
    else if (stops === 'kubelet') restartKubelet(world, machine);
    else if (stops === 'kube-apiserver') restartStaticPods(world, machine);
  };
}

function stop(world: World, machine: SimMachine, service: Stoppable): void {
  const { plane } = machine;
  if (service === 'kubelet') restartKubelet(world, machine);
  if (service === 'kube-apiserver' && plane !== undefined) {
    plane.apiServer.isRunning = false;
    plane.apiServer.readyAt = Number.POSITIVE_INFINITY;
    machine.podsReady['kube-apiserver'] = false;
  }
  if (service === 'etcd' && plane?.etcd.isRunning) {
    stopEtcd(world, machine);
    // Talos keeps restarting it.
    startMember(world, machine, () => undefined);
  }
}
