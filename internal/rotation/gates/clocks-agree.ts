import type { Context } from '../context.ts';
import { firstAnswer } from '../context.ts';
import type { Blocker } from '../decision.ts';

/** How far a node's clock may be from this host's. New CAs are valid from five minutes before this host's time. */
export const CLOCKS_APART_MS = 120_000;

/**
 * Before the start, the clocks must agree. A node whose clock is behind rejects a new CA. If a node's clock is ahead,
 * the others reject the certificates that it signs.
 */
export function clocksAgree(context: Context): Blocker | undefined {
  return firstAnswer(context.observation.machines, ({ name, node }) => {
    const aheadMs = node.known ? (node.value?.clockAheadMs ?? 0) : 0;
    if (Math.abs(aheadMs) <= CLOCKS_APART_MS) return undefined;
    const message = `the clock of ${name} is ${spanText(Math.abs(aheadMs))} ${aheadMs > 0 ? 'ahead of' : 'behind'} that of this host; expected at most ${spanText(CLOCKS_APART_MS)}`;
    return { reason: 'ClocksDisagree', message, subject: { node: name } };
  });
}

function spanText(ms: number): string {
  const minutes = Math.round(ms / 60_000);
  return minutes < 120 ? `${minutes} minutes` : `${Math.round(minutes / 60)} hours`;
}
