import { elapsedSince, type Settings, timestamp } from '../context.ts';
import { BLOCKED_RECHECK_MS, blockedBy, type Decision, waitFor } from '../decision.ts';
import { hold } from '../hold.ts';
import { someNames } from '../names.ts';
import { hasBrokenPods, nameSkipped, unreadyWorkloads } from './broken-workloads.ts';
import { acting, type KeyContext } from './context.ts';
import type { TokenHolder } from './observation.ts';

/** The lifetime of an automatically mounted token. The API server extends it to a year, and counts later uses as stale. */
const EXTENDED_TOKEN_SECONDS = 3_607;

/** The kubelet renews a token after 80% of its lifetime, or after a day. */
const RENEWAL_SHARE = 0.8;
const LONGEST_RENEWAL_SECONDS = 86_400;

/** The kubelet's sync period, and the minute for which client libraries cache the file. */
const RELOAD_SECONDS = 180;

/** How long no stale token may be used before the old key is dropped. */
const STALE_WATCH_MS = 300_000;

/** How long after the switch these pods may rightly use a token of the old key. */
function renewalMs(holders: readonly TokenHolder[], { tokenWaitLimitMs = Number.POSITIVE_INFINITY }: Settings): number {
  const seconds = [...new Set(holders.flatMap(({ lifetimes }) => lifetimes))].map((lifetime) =>
    lifetime === EXTENDED_TOKEN_SECONDS
      ? lifetime
      : Math.min(lifetime * RENEWAL_SHARE, LONGEST_RENEWAL_SECONDS) + RELOAD_SECONDS,
  );
  return Math.min(Math.max(0, ...seconds) * 1_000, tokenWaitLimitMs);
}

function watchesStaleUse(holders: readonly TokenHolder[], settings: Settings): boolean {
  return (
    settings.tokenWaitLimitMs === undefined &&
    holders.some(({ lifetimes }) => lifetimes.includes(EXTENDED_TOKEN_SECONDS))
  );
}

/** How long the old key stays after the switch if these pods keep running. */
export function tokenWaitMs(holders: readonly TokenHolder[], settings: Settings): number {
  return renewalMs(holders, settings) + (watchesStaleUse(holders, settings) ? STALE_WATCH_MS : 0);
}

/** Gives external verifiers and holders of tokens the overlap that the spec asks for. */
export function overlapOver({ record, spec, shared, status }: KeyContext): Decision | undefined {
  if (record?.serviceAccount === undefined) return undefined;
  const left = (spec.tokenOverlapSeconds ?? 0) * 1_000 - elapsedSince(shared, status.convergedAt);
  return left > 0 ? waitMore(left, 'for the requested overlap of the service-account keys') : undefined;
}

/** Keeps the old service-account key until nothing in the cluster should need it. */
export function oldTokensGone(context: KeyContext): Decision | undefined {
  const { observation, shared, spec, status, record } = context;
  if (record?.serviceAccount === undefined) return undefined;
  const { tokens } = observation;
  if (!tokens?.known)
    return hold(shared, {
      reason: 'KubernetesUnknown',
      message: `cannot list tokens: ${tokens?.message ?? 'not read'}`,
    });
  const { holders: all, secrets } = tokens.value;
  const skipped = unreadyWorkloads(context, all).filter((holder) => hasBrokenPods(context, holder));
  const holders = all.filter((holder) => !skipped.includes(holder));
  const left = renewalMs(holders, shared.settings) - elapsedSince(shared, status.convergedAt);
  const restarting = nameSkipped(context, skipped) ?? restartHolders(context, all);
  if (restarting !== undefined || spec.oldTokens === 'Invalidate') return restarting;
  if (secrets.length > 0) {
    return blockedBy({
      reason: 'OldTokensInUse',
      message: `token Secrets that the old key signed: ${someNames(secrets)}`,
    });
  }
  if (left > 0) return waitMore(left, `for the kubelets to renew the tokens of ${ownersOf(holders)}`);
  return watchesStaleUse(holders, shared.settings) ? noStaleUse(context, holders) : undefined;
}

/** A workload that cannot be restarted, or whose rollout is stuck, gets its new token from the kubelet instead. */
function restartHolders(context: KeyContext, holders: readonly TokenHolder[]): Decision | undefined {
  const { observation, shared, status } = context;
  if (observation.operation.spec.restartWorkloads !== 'Rolling') return undefined;
  const { rolloutDeadlineMs, restartsAtOnce } = shared.settings;
  const switchedAt = observation.now - elapsedSince(shared, status.convergedAt);
  const rolling = holders.filter(
    (holder) =>
      holder.restart !== undefined &&
      !hasBrokenPods(context, holder) &&
      observation.now - Math.max(holder.restart.since ?? 0, switchedAt) < rolloutDeadlineMs,
  );
  // A rollout that was unfinished before the switch may never end, and must not delay the others. Times are whole seconds.
  const restarted = rolling.filter(({ restart }) => (restart?.since ?? 0) > switchedAt - 1_000);
  const next = holders.find(
    ({ restartable, restart, heldBy }) => restartable && restart === undefined && heldBy === undefined,
  );
  if (next !== undefined && restarted.length < restartsAtOnce) {
    return acting(
      { kind: 'restart-workload', owner: next.owner },
      'AwaitingTokens',
      `restarting ${next.owner} to renew its tokens`,
    );
  }
  return rolling.length === 0
    ? undefined
    : waitFor({ reason: 'AwaitingTokens', message: `waiting for the rollout of ${ownersOf(rolling)}` });
}

/** A client that never rereads its token file only shows in the API servers' count of stale tokens. */
function noStaleUse({ shared, status, nodes }: KeyContext, holders: readonly TokenHolder[]): Decision | undefined {
  const watching = 'to see whether a client still uses a cached token';
  const staleUses = nodes.reduce(
    (sum, { keys: { value } }) => sum + (value.server.known ? value.server.value.staleTokens : 0),
    0,
  );
  const sample = status.staleTokens;
  const left = STALE_WATCH_MS - elapsedSince(shared, sample?.since);
  if (sample?.count === staleUses) return left > 0 ? waitMore(left, watching) : undefined;
  if (sample !== undefined && staleUses > sample.count && left > 0) {
    return blockedBy({
      reason: 'OldTokensInUse',
      message: `a client does not reload its token. The audit annotation authentication.k8s.io/stale-token names it; candidates are ${ownersOf(holders)}`,
    });
  }
  return acting({ kind: 'update-status' }, 'AwaitingTokens', `waiting ${watching}`, {
    staleTokens: { count: staleUses, since: timestamp(shared) },
  });
}

function waitMore(leftMs: number, why: string): Decision {
  const message = `waiting ${Math.ceil(leftMs / 1_000)} s ${why}`;
  return waitFor({ reason: 'AwaitingTokens', message }, Math.min(leftMs, BLOCKED_RECHECK_MS));
}

function ownersOf(holders: readonly TokenHolder[]): string {
  return someNames(
    holders.map(({ owner, heldBy, unready }) => {
      const why = unready ? `${unready.pods} of its pods were not ready before the rotation` : heldBy;
      return why === undefined ? owner : `${owner} (${why})`;
    }),
  );
}
