import { accountsForContainers, type CallingPod, type Program } from './program.ts';

/** How long client libraries cache a token file. */
export const TOKEN_REREAD_MS = 60_000;

/** The clients in one program reread the file at different times, so a replaced token may be in use for this long. */
export const OVERLAP_MS = 90_000;

/** A pod that got its first token from the old key. */
export interface TokenPod extends CallingPod {
  /** When the new key signed the token that it mounts now. Infinity until that is known. */
  readonly renewedAt: number;
}

/**
 * What the audit logs show about a mounted token. Without either habit, a restart is certain.
 * - `rereads`: every program of every pod has given up its old token for the renewed one.
 * - `may-reread`: the logs may still show that.
 */
export type TokenHabit = 'rereads' | 'may-reread';

/** Judges the pods of one workload by logs that reach up to `loggedUntil`. */
export function tokenHabitOf(pods: readonly TokenPod[], loggedUntil: number): TokenHabit | undefined {
  if (!pods.every(accountsForContainers)) return undefined;
  const habits = pods.flatMap((pod) => pod.programs.map((program) => habitOf(program, pod, loggedUntil)));
  if (habits.includes(undefined)) return undefined;
  return habits.includes('may-reread') ? 'may-reread' : habits[0];
}

function habitOf({ tokens }: Program, { startedAt, renewedAt }: TokenPod, loggedUntil: number): TokenHabit | undefined {
  const uses = [...tokens.values()].filter(({ last }) => last >= startedAt).sort((a, b) => a.first - b.first);
  const old = uses.filter(({ first }) => first < renewedAt);
  const replacedAt = (index: number): number => old[index + 1]?.first ?? renewedAt;
  if (old.length === 0 || old.some(({ last }, index) => last > replacedAt(index) + OVERLAP_MS)) return undefined;
  const isGivenUp = uses.length > old.length && old.every(({ last }) => loggedUntil - last >= TOKEN_REREAD_MS);
  // A watch may have a client of its own, which shows its habit only when it watches again.
  const [firstWatch, nextWatch] = uses.filter(({ watches }) => watches);
  const mayKeepToken = firstWatch !== undefined && firstWatch.first < renewedAt && nextWatch === undefined;
  return isGivenUp && !mayKeepToken ? 'rereads' : 'may-reread';
}
