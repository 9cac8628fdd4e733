import type { EtcdEntry } from '../../pkg/etcd/index.ts';
import type { ConfigMapObject } from '../../pkg/kube/index.ts';
import { databaseOf } from './etcd-disk.ts';
import { restorable } from './etcd-recovery.ts';
import { snapshotOf } from './etcd-snapshot.ts';
import { etcdKeyOf, storedObjects } from './kube/at-rest.ts';
import type { StoredObject } from './kube/storage.ts';
import type { SimMachine } from './machine.ts';
import { configMapValue, storedValue } from './stored-value.ts';
import type { World } from './world.ts';

/** The keys in the simulated etcd. Every value but a ConfigMap is the same placeholder object. */
export function etcdEntries(world: World): EtcdEntry[] {
  return storedObjects(world).map((object) => ({
    key: etcdKeyOf(object),
    value: storedValue(etcdKeyOf(object), object.key, contentOf(world, object)),
  }));
}

function contentOf({ kubernetes }: World, { resource, namespace, name }: StoredObject): Buffer | undefined {
  if (resource.plural !== 'configmaps') return undefined;
  const object: ConfigMapObject | undefined = kubernetes.storage.find(resource, namespace, name);
  return configMapValue(object?.data ?? {});
}

/**
 * Takes a snapshot of the simulated etcd, including the old revisions and free pages in `member`'s database. Only the
 * same simulated cluster can restore it.
 */
export function etcdSnapshot(world: World, storageVersion: string, member?: SimMachine): Buffer {
  const live = etcdEntries(world);
  const { history = [], freed = [] } = member === undefined ? {} : databaseOf(world, member);
  const liveKeys = new Set(live.map(({ key }) => key));
  // Put the old revisions of deleted keys in the free pages, because the simulator does not model etcd's tombstones.
  const [kept, deleted] = [true, false].map((isLive) => history.filter(({ key }) => liveKeys.has(key) === isLive));
  return restorable(world, (index) =>
    snapshotOf(`${storageVersion}.0`, [...(kept ?? []), ...live], [...freed, ...(deleted ?? [])], index),
  );
}
