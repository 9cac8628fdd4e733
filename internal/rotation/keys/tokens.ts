import { CLAUSES, restartPolicyOf } from '../../../api/v1alpha1/index.ts';
import { type Settings, settledSince } from '../context.ts';
import { blockedBy, type Decision } from '../decision.ts';
import { hold } from '../hold.ts';
import { someNames } from '../names.ts';
import { forHeldWorkloads } from '../remedies/workloads.ts';
import { whyLeft } from '../workloads/left.ts';
import type { StaleWorkload } from '../workloads/model.ts';
import { isSkippedBy } from '../workloads/names.ts';
import { heldText, type RestartProgress, restartStale } from '../workloads/restart.ts';
import { isCoveredBy, mayBeAwaited, restartsApplications, verdictOf } from '../workloads/verdict.ts';
import {
  awaitedHolders,
  blockOnBroken,
  brokenWorkloads,
  hasBrokenPods,
  replaceFailedPods,
} from './broken-workloads.ts';
import type { KeyContext } from './context.ts';
import type { TokenHolder } from './observation.ts';
import { noStaleUse, STALE_WATCH_MS } from './stale-tokens.ts';
import { awaitRereads, cachedForMs, isUndecided, recordRenewal, renewTokens } from './token-renewal.ts';
import { ownersOf, unreadyText, waitMore } from './token-text.ts';
import { nameNotRestarted, nameSkipped } from './workload-evidence.ts';

/** The lifetime of an automatically mounted token. The API server extends it to a year, and counts later uses as stale. */
const EXTENDED_TOKEN_SECONDS = 3_607;

/** The kubelet renews a token after 80% of its lifetime, or after a day. */
const RENEWAL_SHARE = 0.8;
const LONGEST_RENEWAL_SECONDS = 86_400;

/**
 * How long a renewed token takes to reach a client: the kubelet's sync period, plus the minute for which client
 * libraries cache the file.
 */
const RELOAD_SECONDS = 180;

/** Calico requests a token for each node's CNI plugin that lasts this long, and renews it only after 6 to 12 hours. */
const CNI_TOKEN_MS = 86_400_000;

/** How long after the switch to the new key these pods may legitimately still use a token from the old key. */
function renewalMs(holders: readonly TokenHolder[], { tokenWaitLimitMs = Number.POSITIVE_INFINITY }: Settings): number {
  const seconds = [...new Set(holders.flatMap(({ lifetimes }) => lifetimes))].map((lifetime) =>
    lifetime === EXTENDED_TOKEN_SECONDS
      ? lifetime
      : Math.min(lifetime * RENEWAL_SHARE, LONGEST_RENEWAL_SECONDS) + RELOAD_SECONDS,
  );
  return Math.min(Math.max(0, ...seconds) * 1_000, tokenWaitLimitMs);
}

/** Whether the API servers can tell that one of these workloads keeps a token, and Ichor waits to see that. */
export function watchesStaleUse(holders: readonly TokenHolder[], settings: Settings): boolean {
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
  const left = (spec.tokenOverlapSeconds ?? 0) * 1_000 - settledSince(shared, status.convergedAt);
  return left > 0 ? waitMore(left, 'for the requested overlap of the service-account keys') : undefined;
}

/** Keeps the old service-account key until nothing in the cluster should need it. */
export function oldTokensGone(context: KeyContext): Decision | undefined {
  const { observation, shared, spec, record } = context;
  if (record?.serviceAccount === undefined) return undefined;
  const { tokens } = observation;
  if (!tokens?.known)
    return hold(shared, {
      reason: 'KubernetesUnknown',
      message: `cannot list tokens: ${tokens?.message ?? 'not read'}`,
    });
  const { holders: all, secrets, nodes = [] } = tokens.value;
  const skipped = brokenWorkloads(context, all);
  const holders = all.filter((holder) => !skipped.includes(holder));
  const { decision, held } = restartHolders(context, beforeUndecided(context, all));
  const restarting =
    replaceFailedPods(context, all) ??
    nameSkipped(context, skipped) ??
    renewTokens(context, nodes) ??
    recordRenewal(context, nodes) ??
    decision ??
    awaitRereads(context, all) ??
    blockOnBroken(context, all, held) ??
    nameNotRestarted(context, notRestarted(context, holders, held));
  if (restarting !== undefined || spec.oldTokens === 'Invalidate') return restarting;
  const network = networkRestarted(context, held);
  if (network !== undefined) return network;
  if (secrets.length > 0) {
    const message = `token Secrets that the old key signed: ${someNames(secrets)}`;
    return blockedBy({ reason: 'OldTokensInUse', message });
  }
  return mountedTokensGone(context, awaitedHolders(context, all));
}

/** The workloads whose turn comes before that of one which may yet be spared. Rollouts are read only in that order. */
function beforeUndecided(context: KeyContext, all: readonly TokenHolder[]): readonly TokenHolder[] {
  const index = all.findIndex((each) => isUndecided(context, each));
  return index < 0 ? all : all.filter((each, place) => place < index || each.restart?.since !== undefined);
}

/**
 * Waits for the pods that may use their tokens. A renewed file does not show that its client has reread it, so it ends
 * the wait only for a workload that the spec skips.
 */
function mountedTokensGone(context: KeyContext, all: readonly TokenHolder[]): Decision | undefined {
  const { observation, shared, status } = context;
  const { spec } = observation.operation;
  const users = all.filter((each) => mayBeAwaited(spec, each));
  const cachedMs = users.some(({ isRenewed }) => isRenewed) ? cachedForMs(context) : 0;
  if (cachedMs > 0) return waitMore(cachedMs, 'for running clients to reread their renewed tokens');
  const holders = users.filter(({ isRenewed, owner }) => !(isRenewed && isSkippedBy(spec.skipWorkloads, owner)));
  const left = renewalMs(holders, shared.settings) - settledSince(shared, status.convergedAt);
  const awaited = holders.some(({ isRenewed }) => isRenewed)
    ? `for these workloads to reread their tokens, unless you restart them or ${CLAUSES.skipHolders.cli}:`
    : 'for the kubelets to renew the tokens of';
  if (left > 0) return waitMore(left, `${awaited} ${ownersOf(holders)}`);
  const watched = holders.filter(({ owner }) => !isSkippedBy(spec.skipWorkloads, owner));
  if (!watchesStaleUse(watched, shared.settings)) return undefined;
  return noStaleUse(context, { holders: all, awaited: watched, sinceMs: -left });
}

/**
 * The workloads to report as not restarted. With `Invalidate`, every remaining pod loses its token, so all count.
 * Otherwise, only those that the restart policy selects count.
 */
function notRestarted(
  { spec, observation }: KeyContext,
  holders: readonly TokenHolder[],
  held: readonly StaleWorkload[],
): StaleWorkload[] {
  const policy = restartPolicyOf(observation.operation.spec);
  return holders
    .filter((each) => spec.oldTokens === 'Invalidate' || isCoveredBy(policy, each))
    .flatMap((each) => {
      if (verdictOf(observation.operation.spec, each).verdict === 'unaffected') return [];
      const isSpecial = each.isSkipped || each.procedure !== undefined || restartsApplications(policy);
      const stuck = held.find(({ owner }) => owner === each.owner);
      // The same restart by hand would fail too, or override a budget.
      if (stuck !== undefined) return { procedure: 'fix-first' as const, ...stuck };
      const heldBy = whyLeft(observation.operation.spec, each);
      return isSpecial && heldBy ? { ...each, heldBy } : each;
    })
    .filter(({ pods }) => pods > 0);
}

/**
 * Restarts the workloads that may have old tokens. If a workload's pods were already broken, Ichor does not wait for a
 * rollout that someone else started, because it would never finish.
 */
function restartHolders(context: KeyContext, holders: readonly TokenHolder[]): RestartProgress {
  const stale = holders.map((holder) => {
    const { restart, ...rest } = holder;
    const isForeign = restart !== undefined && restart.since === undefined;
    return isForeign && hasBrokenPods(context, holder) ? { ...rest, heldBy: unreadyText(holder) } : holder;
  });
  return restartStale(context.shared, {
    stale,
    changedAt: context.status.convergedAt,
    reason: 'AwaitingTokens',
    symptom: 'started with the old service-account key',
  });
}

/**
 * Blocks for up to 24 hours if a network workload cannot be restarted. Other workloads get their new tokens from the
 * kubelet. A CNI may request its own, which Ichor cannot see.
 */
function networkRestarted({ shared, status }: KeyContext, held: readonly StaleWorkload[]): Decision | undefined {
  const network = held.filter(({ system }) => system === 'network');
  const waitMs = Math.min(CNI_TOKEN_MS, shared.settings.tokenWaitLimitMs ?? CNI_TOKEN_MS);
  if (network.length === 0 || settledSince(shared, status.convergedAt) >= waitMs) return undefined;
  const message = `networking may have requested its own tokens, and cannot be restarted: ${heldText(network)}; until it restarts, the old key stays for 24 hours`;
  return blockedBy({ reason: 'OldTokensInUse', message, remedies: forHeldWorkloads(shared, network) });
}
