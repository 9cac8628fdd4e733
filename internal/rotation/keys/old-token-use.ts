import type { Program, TokenUse } from '../workloads/program.ts';
import { OVERLAP_MS, TOKEN_REREAD_MS, type TokenHabit, type TokenPod } from '../workloads/token-habit.ts';

/** What the audit logs show of the tokens that the old key may have signed for a workload's pods. */
export interface OldTokenUse {
  /** The latest request with one, by the cluster's clock. */
  readonly lastAt: number;
  /** Whether a program has used one long after the kubelet replaced it, and has not given it up since. */
  readonly isKept: boolean;
}

/** A token's times have whole seconds, and its age is derived from two of them. */
const ROUNDING_MS = 2_000;

/** How long after a renewal the logs get to show that a plugin which is calling keeps its old token. */
const PLUGIN_WATCH_MS = OVERLAP_MS + TOKEN_REREAD_MS;

/** The kubelet replaces the usual token within its lifetime. */
const RENEWED_WITHIN_MS = 3_600_000;

/** Judges the pods of one workload. Every API server signs with the new key from `signingSince`. */
export function oldTokenUseOf(pods: readonly TokenPod[], signingSince = Infinity): OldTokenUse | undefined {
  const uses = pods.flatMap((pod) => pod.programs.flatMap((program) => oldUsesOf(program, pod, signingSince)));
  if (uses.length === 0) return undefined;
  return { lastAt: Math.max(...uses.map(({ lastAt }) => lastAt)), isKept: uses.some(({ isKept }) => isKept) };
}

/** Whether a pod uses an old token, although its containers started after the kubelet had replaced the file. */
export function usesOldTokenAfterRestart(pod: TokenPod, signingSince = Infinity): boolean {
  const isRestarted = pod.startedAt >= Math.min(pod.renewedAt, signingSince + RENEWED_WITHIN_MS);
  return isRestarted && oldTokenUseOf([pod], signingSince) !== undefined;
}

function oldUsesOf({ tokens }: Program, { startedAt, renewedAt }: TokenPod, signingSince: number): OldTokenUse[] {
  const newFrom = Math.min(renewedAt, signingSince + ROUNDING_MS);
  const issuedBy = (use: TokenUse): number => use.issuedBy ?? use.first;
  const uses = [...tokens.values()].filter(({ last }) => last >= startedAt).sort((a, b) => issuedBy(a) - issuedBy(b));
  return uses.flatMap((use, index) => {
    if (issuedBy(use) >= newFrom) return [];
    const isOutdated = use.issuedBy !== undefined || use.last > renewedAt + OVERLAP_MS;
    const isGivenUp = use.last <= (uses[index + 1]?.first ?? -Infinity) + OVERLAP_MS;
    return { lastAt: use.last, isKept: isOutdated && !isGivenUp };
  });
}

/**
 * A CSI node plugin rereads its token, so it needs no evidence but a renewed file. Only one that called around the
 * renewal is watched for a moment.
 */
export function pluginHabitOf(
  pods: readonly TokenPod[],
  signingSince: number | undefined,
  loggedUntil: number,
): TokenHabit | undefined {
  if (oldTokenUseOf(pods, signingSince)?.isKept) return undefined;
  // A plan expects the renewal.
  if (signingSince === undefined) return 'rereads';
  const isOpen = (pod: TokenPod): boolean =>
    loggedUntil < pod.renewedAt + PLUGIN_WATCH_MS &&
    (oldTokenUseOf([pod], signingSince)?.lastAt ?? -Infinity) > pod.renewedAt - PLUGIN_WATCH_MS;
  const awaitsRenewal = ({ renewedAt, tokenContainers }: TokenPod): boolean =>
    renewedAt === Infinity && tokenContainers > 0;
  return pods.some((pod) => awaitsRenewal(pod) || isOpen(pod)) ? 'may-reread' : 'rereads';
}
