import type { KeyRotationStatus } from '../../../api/v1alpha1/index.ts';
import { timestamp } from '../context.ts';
import { act, blockedBy, type Decision } from '../decision.ts';
import { hold } from '../hold.ts';
import { cleanUp, startCleanup } from './cleanup.ts';
import { type KeyContext, perform } from './context.ts';
import { isRetryDue } from './retry.ts';
import { lacksRoom, membersOf, sizesKnown, usageOf } from './room.ts';

type Rewrite = NonNullable<KeyRotationStatus['rewrite']>;

/** The name of the status entry that lists the objects that Kubernetes admission changed while Ichor rewrote them. */
export const CHANGED_OBJECTS_CHECK = 'Objects that admission changed';

const FIRST_RETRY_MS = 15_000;
const LONGEST_RETRY_MS = 600_000;
const NEVER = Number.POSITIVE_INFINITY;

/** Rewrites objects until etcd itself shows all of them under the write key. The rewriter's own result proves nothing. */
export function rewritten(context: KeyContext): Decision | undefined {
  const { record, status, step } = context;
  if (record?.encryption === undefined || status.storageVerifiedAt !== undefined) return undefined;
  const { rewrite } = status;
  const effect = { kind: 'rewrite-objects', step } as const;
  if (rewrite === undefined) return roomMade(context) ?? perform(effect, 'Migrating');
  const { finishedAt, remaining, generation, round, failed } = rewrite;
  if (finishedAt === undefined)
    return roomMade(context) ?? act(effect, 'Migrating', `${rewrite.done} of ${rewrite.total} objects rewritten`);
  const hasChanged = failed.some(({ kind }) => kind === 'Changed');
  if (remaining === undefined && !hasChanged) {
    // The check writes test Secrets. Record that, so that they are deleted even if an earlier set was already deleted.
    const fixtureWrittenAt = status.fixtureWrittenAt ?? timestamp(context.shared);
    return perform({ kind: 'verify-storage', step }, 'VerifyingKeys', { fixtureWrittenAt });
  }
  const message = [remaining, ...causesOf(failed)].filter(Boolean).join('; ');
  // Never retry automatically after an admission webhook has changed an object: each retry would change one more.
  const retryMs = hasChanged ? NEVER : Math.min(FIRST_RETRY_MS * 2 ** (round - 1), LONGEST_RETRY_MS);
  if (isRetryDue(context, { time: finishedAt, generation }, retryMs))
    return roomMade(context) ?? act(effect, 'Migrating', `retrying; ${message}`);
  const isUnreadable = failed.some(({ kind }) => kind === 'Unreadable');
  return blockedBy({
    reason: hasChanged ? 'ObjectChanged' : isUnreadable ? 'ObjectUnreadable' : 'MigrationFailed',
    message,
  });
}

/** The first failures, each with its cause. */
export function causesOf(failed: Rewrite['failed'], limit: number = 3): string[] {
  return failed.slice(0, limit).map(({ object, message }) => `${object}: ${message}`);
}

/** Pauses the rewrite while a member of etcd is near its quota, and frees what can be freed. */
function roomMade(context: KeyContext): Decision | undefined {
  const { nodes, status, shared } = context;
  const unknown = sizesKnown(nodes);
  if (unknown !== undefined) return hold(shared, unknown);
  const full = membersOf(nodes).filter(lacksRoom);
  if (full[0] === undefined) return undefined;
  const why = `the rewrite is paused: ${usageOf(full[0])}`;
  const { cleanup } = status;
  if (cleanup === undefined) return startCleanup(context, why);
  const members = full.map(({ name }) => name);
  const decision = cleanUp(context, cleanup, members, why);
  if (decision !== undefined) return decision;
  return isRetryDue(context, { time: cleanup.startedAt, generation: cleanup.generation }, NEVER)
    ? startCleanup(context, why, cleanup.attempt + 1)
    : blockedBy({ reason: 'EtcdSpaceLow', message: `${why}, even after compaction and defragmentation` });
}
