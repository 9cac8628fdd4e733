import type { EtcdEntry } from '../../pkg/etcd/index.ts';
import { snapshotOf } from './etcd-snapshot.ts';
import { etcdKeyOf, storedObjects } from './kube/at-rest.ts';
import { storedValue } from './stored-value.ts';
import type { World } from './world.ts';

/** The keys in the simulated etcd. Every value is the same placeholder object. */
export function etcdEntries(world: World): EtcdEntry[] {
  return storedObjects(world).map((object) => ({
    key: etcdKeyOf(object),
    value: storedValue(etcdKeyOf(object), object.key),
  }));
}

/** A snapshot of the simulated etcd. It shows which key each object is under, and cannot be restored. */
export function etcdSnapshot(world: World, storageVersion: string): Buffer {
  return snapshotOf(`${storageVersion}.0`, etcdEntries(world));
}
