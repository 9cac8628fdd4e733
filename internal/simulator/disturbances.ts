import { bump, type SimMachine } from './machine.ts';
import { prints } from './material.ts';
import { storeConfiguration } from './transitions.ts';
import type { World } from './world.ts';

/** Faults that can be injected into a simulated cluster and ended. Simulation tests and the lab both use them. */

/** Cuts a running node off the network, or reconnects it. */
export function setCutOff(world: World, machine: SimMachine, isCutOff: boolean): void {
  machine.isCutOff = isCutOff;
  world.etcd.update();
}

/** Crashes etcd on one control plane and keeps it down. The rest of the node keeps running. */
export function stopEtcd(world: World, { plane }: SimMachine): void {
  if (plane === undefined) return;
  plane.etcd.isRunning = false;
  plane.etcd.instance += 1;
  plane.etcd.startedAt = world.clock.now();
  world.etcd.update();
}

/** Restarts etcd, which reloads its trusted CAs and arguments. */
export function startEtcd(world: World, machine: SimMachine): void {
  const { plane, taken, others } = machine;
  if (plane === undefined) return;
  plane.etcd.isRunning = true;
  plane.etcd.pool = prints(taken.etcd?.bundle ?? []);
  plane.etcd.startedWith = others?.etcd;
  bump(machine, 'EtcdServiceSpec');
  world.etcd.update();
}

const COMMENT = '# somebody was here\n';

/** Whether a node's config starts with the YAML comment that {@link editConfiguration} adds. */
export function isEdited({ config }: SimMachine): boolean {
  return config.startsWith(COMMENT);
}

/** Simulates another client that adds a comment to the config, or removes it if it is there. */
export function editConfiguration(world: World, machine: SimMachine): void {
  const { config } = machine;
  const edited = isEdited(machine) ? config.slice(COMMENT.length) : COMMENT + config;
  storeConfiguration(world, machine, edited, { staged: false });
}
