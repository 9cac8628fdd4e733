import { expect, it } from 'vitest';
import type { CaStage } from '../../api/v1alpha1/index.ts';
import { createManualClock, passTime } from '../../test/builders/manual-clock.ts';
import { anOperation } from '../../test/builders/rotation.ts';
import { followOperation } from './follow.ts';

/** Follows an operation that is read once in this stage and is gone at the next read. */
async function endAfter(stage: CaStage, signal = new AbortController().signal) {
  const reads = [anOperation({ stage })];
  const clock = createManualClock();
  const store = { readOperation: async () => reads.shift() };
  return (await passTime(clock, followOperation({ store, clock, signal, onStatus: () => false }, 'rotate-1'))).end;
}

it('a command that follows an operation reports a rollback only if the operation was deleted before its point of no return', async () => {
  expect(await endAfter('Accepting')).toBe('gone');
  expect(await endAfter('Done')).toBe('done');
  await expect(endAfter('Finalizing')).rejects.toThrow('deleted after its point of no return');
});

it('stops following an operation when the user interrupts the command', async () => {
  expect(await endAfter('Accepting', AbortSignal.abort())).toBe('detached');
});
