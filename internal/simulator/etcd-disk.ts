import type { EtcdEntry } from '../../pkg/etcd/index.ts';
import type { SimMachine } from './machine.ts';
import type { World } from './world.ts';

/** What fills the database files of etcd. Tests may set the sizes. */
export interface EtcdDisk {
  /** The quota that the members were started with. */
  quotaBytes: number;
  /** The live data. */
  liveBytes: number;
  /** What each superseded revision adds. */
  revisionBytes: number;
  /** How long a superseded revision is kept before the API servers compact it. */
  retentionMs: number;
  /** Superseded revisions, oldest first. */
  history: (EtcdEntry & { readonly at: number })[];
  /** By member: the size of its file, and the compacted revisions that its free pages still hold. */
  readonly files: Map<string, { bytes: number; freed: EtcdEntry[] }>;
}

const disks = new WeakMap<World, EtcdDisk>();

/** The disk of a world's etcd, after the compactions that are due. */
export function etcdDiskOf(world: World): EtcdDisk {
  let disk = disks.get(world);
  if (disk === undefined) {
    const sizes = { quotaBytes: 2 * 1024 ** 3, liveBytes: 1024 ** 2, revisionBytes: 1024 };
    disk = { ...sizes, retentionMs: 600_000, history: [], files: new Map() };
    disks.set(world, disk);
  }
  const oldest = world.clock.monotonic() - disk.retentionMs;
  if ((disk.history[0]?.at ?? oldest) < oldest) compact(world, disk, oldest);
  return disk;
}

function inUse({ liveBytes, history, revisionBytes }: EtcdDisk): number {
  return liveBytes + history.length * revisionBytes;
}

/** A file grows only when its free pages are used up. */
function fileOf(disk: EtcdDisk, { name }: SimMachine): { bytes: number; freed: EtcdEntry[] } {
  const file = disk.files.get(name) ?? { bytes: 0, freed: [] };
  disk.files.set(name, file);
  file.bytes = Math.max(file.bytes, inUse(disk));
  return file;
}

function compact(world: World, disk: EtcdDisk, before: number): void {
  const freed = disk.history.filter(({ at }) => at < before);
  for (const plane of world.planes()) {
    const file = fileOf(disk, plane);
    file.freed = file.freed.concat(freed);
  }
  disk.history = disk.history.slice(freed.length);
}

/** Keeps the revision that a write replaced. Beyond the quota, etcd raises its alarm. */
export function supersede(world: World, entry: EtcdEntry): void {
  const disk = etcdDiskOf(world);
  disk.history.push({ ...entry, at: world.clock.monotonic() });
  if (inUse(disk) > disk.quotaBytes && !world.etcd.alarms.includes('NOSPACE')) world.etcd.alarms.push('NOSPACE');
}

/** Moves every superseded revision to the free pages of each member. */
export function compactEtcd(world: World): void {
  compact(world, etcdDiskOf(world), Number.POSITIVE_INFINITY);
  world.trace('etcd compacted');
}

/** How Talos starts etcd, as far as Ichor reads it. */
export function etcdCommandLine(world: World): string {
  const { quotaBytes } = etcdDiskOf(world);
  return `/usr/local/bin/etcd --cert-file=/system/secrets/etcd/server.crt --quota-backend-bytes=${quotaBytes}`;
}

/** Drops one member's free pages. */
export function dropFreePages(world: World, { name }: SimMachine): void {
  etcdDiskOf(world).files.delete(name);
}

/** One member's database: its sizes, and what it holds besides the live keys. */
export function databaseOf(
  world: World,
  machine: SimMachine,
): { bytes: number; inUseBytes: number; history: readonly EtcdEntry[]; freed: readonly EtcdEntry[] } {
  const disk = etcdDiskOf(world);
  const { bytes, freed } = fileOf(disk, machine);
  return { bytes, inUseBytes: inUse(disk), history: disk.history, freed };
}
