import { TARGETS, type Target } from '../../../../api/v1alpha1/index.ts';
import { isSameKey, storageKeysOf } from '../../../../internal/simulator/encryption.ts';
import { storedObjects } from '../../../../internal/simulator/index.ts';
import { BLIND_MS, type Check, isMember, type Scene } from './scene.ts';
import { heldBy, isStored } from './secrets.ts';

/** Ichor gives a node no secret that the store lacks, and removes none from the store that the cluster depends on. */
export function keysStored(): Check {
  /** Every encryption key that has been used for writing. The store must keep them all, because backups need them. */
  const written = new Set<string>();
  let before: Scene['store'] | undefined;
  const isLost = ({ store }: Scene, target: Target, secret: string | undefined): boolean =>
    secret !== undefined &&
    before !== undefined &&
    isStored(before, target, secret) &&
    !isStored(store, target, secret);
  /** Recent snapshots of the store, each with the last time at which it was current. */
  let recent: { readonly store: Scene['store']; until: number }[] = [];
  return {
    property: 'O1 the store holds every key in use',
    check({ world, store }) {
      for (const { plane } of world.planes()) written.add(plane?.apiServer.storageKeys[0]?.secret ?? '');
      const now = world.clock.monotonic();
      const current = recent.at(-1);
      if (current !== undefined) current.until = now;
      if (before !== undefined && isSame(before, store)) return undefined;
      before = { ...store, texts: new Map(store.texts) };
      recent = [...recent.filter(({ until }) => now - until < BLIND_MS), { store: before, until: now }];
      return undefined;
    },
    sends({ world }, { machine, config }) {
      if (config === undefined) return undefined;
      const stores = recent.filter(({ until }) => world.clock.monotonic() - until < BLIND_MS);
      const target = TARGETS.find((each) =>
        heldBy(config)[each].accepts.some(
          (secret) =>
            !world.machines().some((node) => heldBy(node.config)[each].accepts.includes(secret)) &&
            !stores.some(({ store }) => isStored(store, each, secret)),
        ),
      );
      return target && `${machine.name} was sent a new ${target} secret that is not in the store`;
    },
    wrote(scene) {
      if (before === undefined || isSame(before, scene.store)) return undefined;
      if ([...written].some((key) => isLost(scene, 'etcd-encryption', key)))
        return 'a key that has encrypted objects was removed from the store';
      for (const { name, config } of scene.world.planes().filter((each) => isMember(scene.world, each))) {
        const target = TARGETS.find((each) => isLost(scene, each, heldBy(config)[each].uses));
        if (target !== undefined) return `the ${target} secret that ${name} uses was removed from the store`;
      }
      return undefined;
    },
  };
}

function isSame(a: Scene['store'], b: Scene['store']): boolean {
  if (a.document !== b.document || a.previous !== b.previous || a.record !== b.record) return false;
  return a.texts.size === b.texts.size && [...a.texts].every(([name, text]) => b.texts.get(name) === text);
}

/** Ichor never removes a key from a control plane if all control planes have it and an object is encrypted with it. */
export function neededKeysStay(): Check {
  /** For each encryption key, the time since which etcd has held objects encrypted with it. */
  let since = new Map<string, number>();
  return {
    property: 'O1 no key is removed that an object needs',
    check({ world }) {
      const ids = storedObjects(world).map(({ key }) => key.name + key.secret);
      since = new Map(ids.map((id) => [id, since.get(id) ?? world.clock.monotonic()]));
      return undefined;
    },
    sends({ world }, { machine, config }) {
      if (config === undefined || machine.plane === undefined) return undefined;
      const planes = world.planes().filter((each) => isMember(world, each));
      const object = storedObjects(world).find(({ key }) => {
        const has = (text: string): boolean => storageKeysOf(text).some((each) => isSameKey(each, key));
        const neededMs = world.clock.monotonic() - (since.get(key.name + key.secret) ?? 0);
        return neededMs >= BLIND_MS && !has(config) && planes.every((each) => has(each.config));
      });
      return object && `${machine.name} was sent a config without ${object.key.name}, which ${object.name} needs`;
    },
  };
}
