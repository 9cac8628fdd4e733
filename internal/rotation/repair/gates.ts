import { type Context, firstBlocker, type Gate } from '../context.ts';
import { noForeignConfiguration } from '../gates/no-foreign-configuration.ts';
import { CALL_DEADLINE_MS } from '../quiescence.ts';
import { contextOf } from '../tracks.ts';
import type { RepairDecision, RepairInput } from './model.ts';

/** How long a call whose reply was lost can still take effect, even through a proxying apid. */
const QUIET_MS = CALL_DEADLINE_MS + 70_000;

/** Waits for the first rotation gate that fails. The gate against drift is skipped, since drift is what is repaired. */
export function waitForGates(
  { observation }: RepairInput,
  gates: readonly Gate[],
  exceptions: Pick<Context, 'leftBehind' | 'rebooted'> = {},
): RepairDecision | undefined {
  const blocker = firstBlocker(
    gates.filter((gate) => gate !== noForeignConfiguration),
    { ...contextOf(observation), ...exceptions },
  );
  return blocker && { kind: 'wait', message: blocker.message };
}

/** Whether a call sent at this time is over. The time may be from another host's clock, so this process waits as long. */
export function isQuietSince({ observation }: RepairInput, sentAt: number, quietMs: number = QUIET_MS): boolean {
  return observation.now - Math.max(sentAt, observation.watchedSince) >= quietMs;
}
