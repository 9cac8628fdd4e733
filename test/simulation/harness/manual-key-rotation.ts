import { isApiServerReady } from '../../../internal/simulator/api-server-health.ts';
import { IDENTITY, keysFor, type StorageKey, storageKeysOf } from '../../../internal/simulator/encryption.ts';
import { storedObjects, storeUnder, unreadableObjects } from '../../../internal/simulator/kube/at-rest.ts';
import type { SimMachine } from '../../../internal/simulator/machine.ts';
import { storeConfiguration } from '../../../internal/simulator/transitions.ts';
import type { World } from '../../../internal/simulator/world.ts';

const NEW_KEY: StorageKey = { provider: 'secretbox', name: 'key3', secret: Buffer.alloc(32, 4).toString('base64') };
const LOOK_MS = 3_000;
/**
 * How long each step of the user's key rotation must stay in place before the next. It exceeds the delay of any call,
 * because ApplyConfiguration has no compare-and-set, so a late apply by Ichor can undo the user's edit.
 */
const SOAK_MS = 60_000;

/**
 * Simulates a user who rotates the etcd encryption key in typed configs, one control plane at a time: add the new key
 * for reading, switch writes to it, rewrite every Secret, and remove the old key.
 */
export function rotateStorageKey(world: World): void {
  const steps = stepsOf(world);
  let unsettledAt = world.clock.monotonic();
  function look(): void {
    const [keys] = steps;
    if (keys === undefined) return;
    if (!spread(world, keys)) unsettledAt = world.clock.monotonic();
    const ready = world.planes().find((each) => isApiServerReady(world, each));
    if (ready !== undefined && world.clock.monotonic() - unsettledAt >= SOAK_MS) {
      steps.shift();
      if (steps.length === 1) rewriteSecrets(world, ready);
    }
    world.clock.schedule(LOOK_MS, look);
  }
  look();
}

/** Undoes the changes of {@link rotateStorageKey} in a config. Any other change to its keys is kept. */
export function withoutKeyRotation(world: World, config: string): string {
  if (!config.includes(NEW_KEY.secret)) return config;
  const theirs = stepsOf(world).find((keys) => textOf(keys) === textOf(storageKeysOf(config)));
  return theirs === undefined ? config : config.replace(textOf(theirs), textOf([bornKey(world)]));
}

/** Updates an older config with the encryption keys that the user's manual key rotation has applied so far. */
export function withKeyRotation(world: World, config: string): string {
  const peer = world.planes().find((each) => each.isUp && each.config.includes(NEW_KEY.secret));
  return peer === undefined ? config : config.replace(textOf([bornKey(world)]), textOf(storageKeysOf(peer.config)));
}

function bornKey({ bundle }: World): StorageKey {
  return { provider: 'secretbox', name: 'key2', secret: bundle.secretboxEncryptionSecret?.expose() ?? '' };
}

function stepsOf(world: World): (readonly StorageKey[])[] {
  const old = bornKey(world);
  return [[old, NEW_KEY], [NEW_KEY, old], [NEW_KEY]];
}

/** Applies the keys to the next control plane if all are stable. Returns whether all run with these keys. */
function spread(world: World, keys: readonly StorageKey[]): boolean {
  const planes = world.planes();
  const next = planes.find(({ config }) => textOf(storageKeysOf(config)) !== textOf(keys));
  if (next === undefined) return planes.every(hasReadItsKeys);
  if (planes.every((each) => hasReadItsKeys(each) && !each.isRebooting && isApiServerReady(world, each))) {
    world.trace(`a person gives ${next.name} the keys ${keys.map(({ name }) => name).join(', ')}`);
    const edited = next.config.replace(textOf(storageKeysOf(next.config)), textOf(keys));
    storeConfiguration(world, next, edited, { staged: false });
  }
  return false;
}

function hasReadItsKeys({ plane, config }: SimMachine): boolean {
  return textOf(plane?.apiServer.storageKeys ?? []) === textOf(storageKeysOf(config));
}

function rewriteSecrets(world: World, through: SimMachine): void {
  const unreadable = new Set(unreadableObjects(world, through).map(({ name }) => name));
  for (const object of storedObjects(world).filter(({ name }) => !unreadable.has(name)))
    storeUnder(world, { ...object, key: keysFor(through, object.resource)[0] ?? IDENTITY });
  world.trace('a person has written every Secret again');
}

function textOf(keys: readonly StorageKey[]): string {
  const pad = ' '.repeat(20);
  return keys.map(({ name, secret }) => `${pad}- name: ${name}\n${pad}  secret: ${secret}\n`).join('');
}
