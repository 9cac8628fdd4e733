import { countDown, type Decision } from '../decision.ts';
import { heldText } from '../workloads/restart.ts';
import type { TokenHolder } from './observation.ts';

/** A wait for tokens, with the time that is left. */
export function waitMore(leftMs: number, why: string): Decision {
  const message = `waiting ${Math.ceil(leftMs / 1_000)} s ${why}`;
  return countDown({ reason: 'AwaitingTokens', message }, leftMs);
}

/** Why a workload with broken pods is not restarted. */
export function unreadyText({ unready }: TokenHolder): string {
  return `${unready?.pods} of its pods were not ready before the rotation`;
}

/** Names some workloads, each with the reason why it keeps running. */
export function ownersOf(holders: readonly TokenHolder[]): string {
  return heldText(
    holders.map((holder) => (holder.unready ? { ...holder, heldBy: unreadyText(holder) } : holder)),
    5,
  );
}
