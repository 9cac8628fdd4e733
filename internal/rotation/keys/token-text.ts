import { countDown, type Decision } from '../decision.ts';
import { heldText } from '../workloads/restart.ts';
import { lossRemark } from '../workloads/steps.ts';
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

/** Names some workloads, each with the reason why it keeps running, and what a new pod would lose. */
export function ownersOf(holders: readonly TokenHolder[]): string {
  return heldText(
    holders.map((holder) => {
      const remarks = [holder.unready ? unreadyText(holder) : holder.heldBy, holder.dataPods && lossRemark(holder)];
      const heldBy = remarks.filter(Boolean).join('; ');
      return { owner: holder.owner, ...(heldBy && { heldBy }) };
    }),
    5,
  );
}
