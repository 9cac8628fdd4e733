import type { EtcdEntry } from '../../pkg/etcd/index.ts';
import type { SimMachine } from './machine.ts';
import type { World } from './world.ts';

/** The sizes and contents of etcd's database files. Tests may set the sizes. */
export interface EtcdDisk {
  /** The quota that the members were started with. */
  quotaBytes: number;
  /** The size of the live data. */
  liveBytes: number;
  /** The bytes that each superseded revision adds to the database. */
  revisionBytes: number;
  /** How long a superseded revision is kept before the API servers compact it. */
  retentionMs: number;
  /** Superseded revisions, oldest first. */
  history: (EtcdEntry & { readonly at: number })[];
  /** By member: the size of its file, and the compacted revisions that its free pages still hold. */
  readonly files: Map<string, { bytes: number; freed: EtcdEntry[] }>;
}

const disks = new WeakMap<World, EtcdDisk>();

/** Returns the disk state of a simulated etcd, after running any compaction that is due. */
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

/** Returns a member's database file with its size updated. The file grows only when its free pages are used up. */
function fileOf(disk: EtcdDisk, { name }: SimMachine): { bytes: number; freed: EtcdEntry[] } {
  const file = disk.files.getOrInsertComputed(name, () => ({ bytes: 0, freed: [] }));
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

/** Adds an overwritten revision to etcd's history. Raises the NOSPACE alarm if the data then exceeds the quota. */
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

/** The command line of the etcd process, with only the arguments that Ichor reads. */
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
