import { settledSince, timestamp } from '../context.ts';
import { act, blockedBy, type Decision } from '../decision.ts';
import { forOldTokens } from '../remedies/tokens.ts';
import { wallTime } from '../wall-time.ts';
import { isSkippedBy } from '../workloads/names.ts';
import type { KeyContext } from './context.ts';
import type { TokenHolder } from './observation.ts';
import { ownersOf, waitMore } from './token-text.ts';

/** How long no stale token may be used before the old key is dropped. */
export const STALE_WATCH_MS = 300_000;

const WATCHING = 'to see whether a client still uses a cached token';

/** The workloads of a watch that began `sinceMs` ago, when every client should have reread its token. */
interface Watched {
  /** All that have pods from before the switch, and those of them that the rotation has waited for. */
  readonly holders: readonly TokenHolder[];
  readonly awaited: readonly TokenHolder[];
  readonly sinceMs: number;
}

/**
 * Waits for five minutes in which no client uses a cached token, and blocks if one does. The audit logs tell whose
 * token it is and how old. Unless they are complete and recent, the API servers' count of all stale tokens decides.
 */
export function noStaleUse(context: KeyContext, watched: Watched): Decision | undefined {
  const { observation } = context;
  const log = observation.tokens?.known ? observation.tokens.value.log : undefined;
  if (log === undefined) return noneCounted(context, watched.awaited);
  const lagMs = Math.max(0, wallTime(observation) - log.until);
  const isComplete = wallTime(observation) - log.since >= Math.min(watched.sinceMs, STALE_WATCH_MS + lagMs);
  if (!isComplete || lagMs > STALE_WATCH_MS) return noneCounted(context, watched.awaited);

  const loggedMs = Math.min(watched.sinceMs - lagMs, STALE_WATCH_MS);
  const users = watched.holders.filter(
    ({ owner, oldTokenUse }) =>
      (oldTokenUse?.lastAt ?? -Infinity) > log.until - loggedMs &&
      !isSkippedBy(observation.operation.spec.skipWorkloads, owner),
  );
  if (users.length === 0) return watchMore(STALE_WATCH_MS - loggedMs);
  return blockOn(context, users, 'the audit log shows that these workloads still use a token of the old key:');
}

function noneCounted(context: KeyContext, candidates: readonly TokenHolder[]): Decision | undefined {
  const { shared, status, nodes } = context;
  const staleUses = nodes.reduce(
    (sum, { keys: { value } }) => sum + (value.server.known ? value.server.value.staleTokens : 0),
    0,
  );
  const sample = status.staleTokens;
  const left = STALE_WATCH_MS - settledSince(shared, sample?.since);
  if (sample?.count === staleUses) return watchMore(left);
  if (sample !== undefined && staleUses > sample.count && left > 0) {
    const cause = 'a client does not reload its token. The audit annotation authentication.k8s.io/stale-token names it';
    return blockOn(context, candidates, `${cause}; candidates are`);
  }
  const after = { staleTokens: { count: staleUses, since: timestamp(shared) } };
  return act({ kind: 'update-status' }, 'AwaitingTokens', `waiting ${WATCHING}`, { after });
}

function watchMore(leftMs: number): Decision | undefined {
  return leftMs > 0 ? waitMore(leftMs, WATCHING) : undefined;
}

function blockOn({ shared }: KeyContext, workloads: readonly TokenHolder[], lead: string): Decision {
  const message = `${lead} ${ownersOf(workloads)}`;
  return blockedBy({ reason: 'OldTokensInUse', message, remedies: forOldTokens(shared, workloads) });
}
