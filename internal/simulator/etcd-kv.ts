import { type EtcdEntry, keyThatOpens } from '../../pkg/etcd/index.ts';
import { parseEncryptionKey } from '../../pkg/pki/index.ts';
import { storageKeysOf } from './encryption.ts';
import { etcdEntries } from './etcd-contents.ts';
import { etcdKeyOf, storedObjects, storeUnder } from './kube/at-rest.ts';
import type { World } from './world.ts';

/** One live key of the simulated etcd. */
export function etcdGet(world: World, key: string): EtcdEntry | undefined {
  return etcdEntries(world).find((entry) => entry.key === key);
}

/**
 * Overwrites an object directly in etcd. The simulator records only which control plane's encryption key decrypts the
 * new value. If none does, the object becomes unreadable.
 */
export function etcdPut(world: World, entry: EtcdEntry): void {
  const object = storedObjects(world).find((each) => etcdKeyOf(each) === entry.key);
  const key = world
    .planes()
    .flatMap(({ plane }) => storageKeysOf(plane?.apiServer.config ?? ''))
    .find(
      ({ provider, name, secret }) =>
        (provider === 'secretbox' || provider === 'aescbc' || provider === 'aesgcm') &&
        entry.value.includes(`:${name}:`) &&
        keyThatOpens([parseEncryptionKey(provider, name, secret)], entry) !== undefined,
    );
  if (object !== undefined) storeUnder(world, { ...object, key: key ?? { ...object.key, secret: 'damaged' } });
  world.trace(`${entry.key} written directly to etcd`);
}
