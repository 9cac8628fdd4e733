// The volumes under /var/lib/kubelet/pods, as Talos's List and Read show them.
import { type EmptyDir, type Entry, entriesOf, type Writing } from './empty-dirs.ts';
import { Refusal } from './talos-answers.ts';
import type { World } from './world.ts';

/** What a kubelet keeps on its node's disk for one pod. */
export interface PodVolumes extends Writing {
  emptyDir(name: string): EmptyDir | undefined;
  /** The volumes that have a `ca.crt`, each as `PLUGIN/NAME`, such as `projected/token`. */
  readonly withCa: readonly string[];
  /** What the kubelet last wrote to those files. */
  readonly ca: string | undefined;
}

/** Finds the volumes of a pod on one node, by its UID. */
export type FindVolumes = (uid: string) => PodVolumes | undefined;

/** A List call. By default it lists every type, to any depth. */
export interface Listing {
  readonly root: string;
  readonly types?: readonly Entry['type'][] | undefined;
  /** Talos stops only at a directory that it lists, so this has no effect if `types` leaves directories out. */
  readonly depth?: number | undefined;
}

export const PODS_DIRECTORY = '/var/lib/kubelet/pods';

const VOLUME = /^\/var\/lib\/kubelet\/pods\/([^/]+)\/volumes\/kubernetes\.io~([^/]+)\/([^/]+)(\/ca\.crt)?$/;

/** Lists an emptyDir, and records the call in `world.listings`. Errors: {@link Refusal}. */
export function listEmptyDir(world: World, find: FindVolumes, listing: Listing): Entry[] {
  const { root, types, depth = Number.POSITIVE_INFINITY } = listing;
  world.listings.push(root);
  const [, uid = '', plugin, name = '', file] = VOLUME.exec(root.replace(/\/$/, '')) ?? [];
  const volumes = plugin === 'empty-dir' && file === undefined ? find(uid) : undefined;
  const emptyDir = volumes?.emptyDir(name);
  if (!volumes || !emptyDir) throw new Refusal('refused', `lstat ${root}: no such file or directory`);
  if (emptyDir.holds === 'unlistable') throw new Refusal('refused', `lstat ${root}: input/output error`);
  const isWanted = (type: Entry['type']): boolean => types?.includes(type) ?? true;
  return entriesOf(emptyDir, volumes)
    .filter(({ type, error }) => error !== undefined || isWanted(type))
    .filter((entry) => !isWanted('directory') || entry.name.split('/').length <= depth)
    .map((entry) => ({ ...entry, modifiedAt: Math.floor(entry.modifiedAt / 1_000) * 1_000 }));
}

/** The content of a pod's `ca.crt`, if this is the path of one. */
export function caFileOf(find: FindVolumes, path: string): string | undefined {
  const [, uid = '', plugin, name, file] = VOLUME.exec(path) ?? [];
  const volumes = file === undefined ? undefined : find(uid);
  return volumes?.withCa.includes(`${plugin}/${name}`) ? volumes.ca : undefined;
}
