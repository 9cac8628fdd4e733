import { CLAUSES } from '../../../api/v1alpha1/index.ts';
import { blockedBy, type Decision } from '../decision.ts';
import { cleanUp, startCleanup } from './cleanup.ts';
import { type KeyContext, perform } from './context.ts';
import { isRetryDue } from './retry.ts';

/** The name of the status entry that records the result of purging etcd's history. */
export const PURGE_CHECK = 'Purge of the etcd history';

/** What a rotation without the purge leaves behind. */
export const HISTORY_REMAINS = `New etcd snapshots still hold the objects as they were stored before, in old revisions and free pages. To remove those, wait 15 minutes and run talosctl -n ADDRESS etcd defrag on one control plane at a time, or ${CLAUSES.purgeLater.cli}.`;

/** The most attempts at the purge. One fails if an etcd member is defragmented before it has finished compacting. */
const ATTEMPTS = 3;
const WHY = 'purging old revisions from etcd';

/**
 * After the last rewrite, etcd's old revisions and free pages still hold every object under the old key, or
 * unencrypted. If the spec asks for it, this removes them and verifies a snapshot of every member.
 */
export function purged(context: KeyContext): Decision | undefined {
  const { spec, status, record, nodes } = context;
  if (spec.purgeHistory !== true || record?.encryption === undefined || status.purgedAt !== undefined) return undefined;
  const { cleanup } = status;
  if (cleanup === undefined) return startCleanup(context, WHY);
  const { remaining, attempt, checkedAt = cleanup.startedAt, generation } = cleanup;
  if (remaining === undefined) {
    const members = nodes.map(({ name }) => name);
    return cleanUp(context, cleanup, members, WHY) ?? perform({ kind: 'verify-purge' }, 'VerifyingKeys');
  }
  return attempt < ATTEMPTS || isRetryDue(context, { time: checkedAt, generation }, Number.POSITIVE_INFINITY)
    ? startCleanup(context, `retrying; ${remaining}`, attempt + 1)
    : blockedBy({ reason: 'PurgeIncomplete', message: remaining });
}

/** The name of the status entry that records the scan of etcd before keys are removed. */
export function scanCheck(position: string): string {
  return `Scan of etcd before ${position}`;
}

/** The name of the status entry that records that the API servers accept or refuse tokens as a step requires. */
export function tokensCheck(step: string): string {
  return `Tokens after ${step}`;
}
