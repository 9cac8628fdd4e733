import { once } from './kube/shared.ts';
import type { SimMachine } from './machine.ts';
import type { World } from './world.ts';

/** A secretbox key. Its name is the prefix of what is stored with it, so both name and bytes have to fit (`talos-behaviour` 7, row 16). */
export interface StorageKey {
  readonly name: string;
  readonly secret: string;
}

/** Talos's name for the key of the old field. */
const LEGACY_NAME = 'key2';
const KEY = /(?:- name: (\S+)\s+secret|secretboxEncryptionSecret): (\S+)/g;

/** The keys of a configuration as `writeConfiguration` lays it out; the first one writes. The product's view has no bytes of keys. */
export const storageKeysOf = once((config): readonly StorageKey[] =>
  [...config.matchAll(KEY)].map(([, name = LEGACY_NAME, secret = '']) => ({ name, secret })),
);

/** Stores a Secret through the API server of a machine, under the key that this one writes with. */
export function writeSecret(world: World, through: SimMachine, name: string): void {
  const key = through.plane?.apiServer.storageKeys[0];
  if (key !== undefined && world.etcd.isHealthy(through)) world.kubernetes.secrets.set(name, key);
}
