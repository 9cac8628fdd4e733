import { elapsedSince } from '../context.ts';
import { blockedBy, type Decision } from '../decision.ts';
import { acting, type KeyContext, perform } from './context.ts';

const FIRST_RETRY_MS = 15_000;
const LONGEST_RETRY_MS = 600_000;

/** Rewrites objects until etcd itself shows all of them under the write key. The rewriter's own result proves nothing. */
export function rewritten({ record, status, step, shared, observation }: KeyContext): Decision | undefined {
  if (record?.encryption === undefined || status.storageVerifiedAt !== undefined) return undefined;
  const { rewrite } = status;
  const effect = { kind: 'rewrite-objects', step } as const;
  if (rewrite === undefined) return perform(effect, 'Migrating');
  if (rewrite.finishedAt === undefined)
    return acting(effect, 'Migrating', `${rewrite.done} of ${rewrite.total} objects rewritten`);
  if (rewrite.remaining === undefined) return perform({ kind: 'verify-storage', step }, 'VerifyingKeys');
  const retryMs = Math.min(FIRST_RETRY_MS * 2 ** (rewrite.round - 1), LONGEST_RETRY_MS);
  // A new process retries at once: the operator has probably fixed something.
  const isDue =
    elapsedSince(shared, rewrite.finishedAt) >= retryMs || Date.parse(rewrite.finishedAt) < observation.watchedSince;
  const causes = rewrite.failed.slice(0, 3).map(({ object, message }) => `${object}: ${message}`);
  const message = [rewrite.remaining, ...causes].join('; ');
  return isDue
    ? acting(effect, 'Migrating', `retrying; ${message}`)
    : blockedBy({ reason: 'MigrationFailed', message });
}
