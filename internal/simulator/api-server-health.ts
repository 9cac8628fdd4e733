import { hasSyncedSecrets } from './encryption.ts';
import type { SimMachine } from './machine.ts';
import type { World } from './world.ts';

/** Whether the API server of a machine answers `/readyz` now; opens its connection to etcd where it has none. */
export function isApiServerReady(world: World, machine: SimMachine): boolean {
  const isAnswering = machine.plane?.apiServer.isFrozen !== true && isListening(world, machine);
  return isAnswering && reachesEtcd(world, machine) && hasSyncedSecrets(world, machine);
}

/** Whether the API server's process takes requests at all. */
export function isListening(world: World, { plane, isUp, isCutOff }: SimMachine): boolean {
  return plane?.apiServer.isRunning === true && isUp && !isCutOff && world.clock.monotonic() >= plane.apiServer.readyAt;
}

/** Whether the local etcd is healthy, and the API server has or can open a connection to it. */
export function reachesEtcd(world: World, machine: SimMachine): boolean {
  const { plane } = machine;
  if (plane === undefined || !world.etcd.isHealthy(machine)) return false;
  const { apiServer, etcd } = plane;
  if (apiServer.etcdLink === etcd.instance) return true;
  if (!apiServer.etcdPool.includes(plane.etcdLeaf) || !etcd.pool.includes(plane.etcdLeaf)) return false;
  apiServer.etcdLink = etcd.instance;
  return true;
}
