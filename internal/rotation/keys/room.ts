import type { Blocker } from '../decision.ts';
import type { KeyNode } from './context.ts';

/** The size of one etcd member's database. */
export interface Database {
  /** The size of the database file, which is what the quota limits. Only a defragmentation shrinks it. */
  readonly bytes: number;
  /** The size without the free pages that a compaction leaves for new writes. */
  readonly inUseBytes: number;
  readonly quotaBytes: number;
}

/** The shares of the quota that a rewrite stays below, which leaves room for the cluster's own writes. */
const MOST_IN_USE = 0.85;
const LARGEST_FILE = 0.95;
/** A rewrite pauses when less than this fraction of the etcd quota is left for it. */
const LEAST_ROOM = 0.02;
/** A rotation does not start if more than this fraction of the etcd quota is in use. */
const MOST_AT_START = 0.8;

/** How many bytes a rewrite may add to an etcd member's database, even if no free page can be reused. */
function roomIn({ bytes, inUseBytes, quotaBytes }: Database): number {
  return Math.min(MOST_IN_USE * quotaBytes - inUseBytes, LARGEST_FILE * quotaBytes - bytes);
}

/** A member and its database. */
export interface Member extends Database {
  readonly name: string;
}

/** The members whose size was read, the fullest first. */
export function membersOf(nodes: readonly KeyNode[]): Member[] {
  return nodes
    .flatMap(({ name, keys: { value } }) => (value.database?.known ? [{ name, ...value.database.value }] : []))
    .filter(({ quotaBytes }) => Number.isFinite(quotaBytes))
    .sort((a, b) => roomIn(a) - roomIn(b));
}

/** Blocks a rewrite if the size of an etcd member could not be read. */
export function sizesKnown(nodes: readonly KeyNode[]): Blocker | undefined {
  for (const { name, keys } of nodes) {
    const { database } = keys.value;
    if (database?.known === false)
      return {
        reason: 'EtcdNotWhole',
        message: `cannot read the size of etcd on ${name}: ${database.message}`,
        subject: { node: name },
      };
  }
  return undefined;
}

/** Whether an etcd member is too full for the next batch of a rewrite. */
export function lacksRoom(member: Database): boolean {
  return roomIn(member) < LEAST_ROOM * member.quotaBytes;
}

/** How many bytes one batch of a rewrite may write: half of the room left, because etcd pages can be half empty. */
export function sliceBytes(members: readonly Database[]): number {
  return Math.min(...members.map(roomIn)) / 2;
}

/** For example `etcd on cp1 uses 1.7 GiB (85%) of its 2.0 GiB quota`. */
export function usageOf({ name, bytes, inUseBytes, quotaBytes }: Member): string {
  const file = bytes > LARGEST_FILE * quotaBytes - LEAST_ROOM * quotaBytes ? `, and its file ${sizeText(bytes)}` : '';
  const share = Math.round((100 * inUseBytes) / quotaBytes);
  return `etcd on ${name} uses ${sizeText(inUseBytes)} (${share}%) of its ${sizeText(quotaBytes)} quota${file}`;
}

/** What is known before a rotation about the load that it puts on etcd. */
export interface RewriteLoad {
  /** The size of the objects to rewrite. */
  readonly objectBytes: number;
  readonly rewrites: number;
  /** Whether Ichor can compact etcd itself. */
  readonly hasRoute: boolean;
  readonly compactionSeconds: number;
  /** Whether the rewrite can be paused. A StorageVersionMigration cannot. */
  readonly canPause: boolean;
}

/** Whether the rewrites fit into etcd: a reason not to start, a warning about pauses, or neither. */
export function forecastRoom(
  members: readonly Member[],
  { objectBytes, rewrites, hasRoute, compactionSeconds, canPause }: RewriteLoad,
): { readonly refusal?: string; readonly warning?: string } {
  const roomAfterCleanup = ({ inUseBytes, quotaBytes }: Database): number =>
    (MOST_IN_USE - LEAST_ROOM) * quotaBytes - inUseBytes;
  const [fullest] = members.toSorted((a, b) => roomAfterCleanup(a) - roomAfterCleanup(b));
  if (fullest === undefined) return {};
  if (fullest.inUseBytes > MOST_AT_START * fullest.quotaBytes)
    return { refusal: `${usageOf(fullest)}; a rewrite can start only below ${MOST_AT_START * 100}%` };
  const pauses = Math.floor((rewrites * objectBytes) / roomAfterCleanup(fullest));
  const load = `${usageOf(fullest)}, and rewriting adds ${sizeText(rewrites * objectBytes)}`;
  if (pauses === 0) {
    const bloated = members.find(lacksRoom);
    return bloated === undefined ? {} : { warning: `${usageOf(bloated)}. Ichor will compact and defragment it.` };
  }
  if (!canPause) return { refusal: `${load}; a StorageVersionMigration cannot pause, so use the built-in rewriter` };
  if (!hasRoute && compactionSeconds === 0)
    return { refusal: `${load}; --etcd-compaction-interval is 0, and Ichor cannot reach port 2379 to compact it` };
  const how = hasRoute
    ? 'to compact etcd, and defragments it if that is not enough'
    : `until the API servers compact etcd, each time for up to ${compactionMinutes(compactionSeconds)} minutes, because it cannot reach port 2379`;
  return { warning: `${load}. Ichor will pause about ${pauses === 1 ? 'once' : `${pauses} times`} ${how}.` };
}

/** How often a snapshot is taken to see whether the API servers have compacted etcd. */
export const COMPACTION_RECHECK_MS = 120_000;

/**
 * The longest wait for the API servers to compact etcd. It takes two intervals, because each compaction reaches only
 * the revision that was current at the previous one.
 */
export function compactionMinutes(compactionSeconds: number): number {
  return Math.ceil((2_000 * compactionSeconds + COMPACTION_RECHECK_MS) / 60_000);
}

function sizeText(bytes: number): string {
  return bytes < 1024 ** 3 ? `${(bytes / 1024 ** 2).toFixed(1)} MiB` : `${(bytes / 1024 ** 3).toFixed(1)} GiB`;
}
