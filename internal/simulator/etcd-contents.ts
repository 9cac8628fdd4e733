import type { EtcdEntry } from '../../pkg/etcd/index.ts';
import type { StorageKey } from './encryption.ts';
import { snapshotOf } from './etcd-snapshot.ts';
import { etcdKeyOf, storedObjects } from './kube/at-rest.ts';
import type { World } from './world.ts';

/** The keys in the simulated etcd. A value is only the prefix that kube-apiserver would write. */
export function etcdEntries(world: World): EtcdEntry[] {
  return storedObjects(world).map((object) => ({ key: etcdKeyOf(object), value: Buffer.from(prefixOf(object.key)) }));
}

/** A snapshot of the simulated etcd. It shows which key each object is under, and cannot be restored. */
export function etcdSnapshot(world: World, storageVersion: string): Buffer {
  return snapshotOf(`${storageVersion}.0`, etcdEntries(world));
}

function prefixOf({ provider, name }: StorageKey): string {
  return provider === 'identity' ? 'k8s\0' : `k8s:enc:${provider}:${provider === 'kms' ? 'v2' : 'v1'}:${name}:`;
}
