import { once } from 'node:events';
import { expect, it } from 'vitest';
import { HANDOFF_ANNOTATION } from '../../../api/v1alpha1/index.ts';
import { anOperation } from '../../../test/builders/rotation.ts';
import { askToSwitch } from './switch-prompt.ts';

const waiting = anOperation({ stage: 'AwaitingCredentials', annotations: { [HANDOFF_ANNOTATION]: '' } });
const acknowledged = anOperation({ stage: 'AwaitingCredentials' });

/** Asks while the stored operation becomes `later`. Without an answer, the prompt stays until it is ended. */
function ask(later, answer?: boolean) {
  let stored = waiting;
  const store = { readOperation: async () => stored, listOperations: async () => [] };
  async function confirm(_question: string, signal: AbortSignal): Promise<boolean> {
    stored = later;
    return answer ?? once(signal, 'abort').then(() => Promise.reject(new Error('interrupted at a prompt')));
  }
  const after = (_ms: number, callback: () => void) => setTimeout(callback, 1);
  return askToSwitch({ ask: { confirm }, after, store, question: 'Switch?' }, waiting);
}

it.each([true, false])('returns the answer %s', async (answer) => {
  expect(await ask(waiting, answer)).toBe(answer);
});

it.each([
  ['the hand-off is completed', acknowledged, /completed elsewhere, so the rotation continues\.$/],
  ['the controller has moved on', anOperation({ stage: 'Issuing' }), /completed elsewhere/],
  ['an abort is requested', anOperation({ stage: 'AwaitingCredentials', deleted: true }), /aborted/],
  ['the operation is gone', undefined, /aborted/],
])('ends the prompt, or overrides its answer, if %s', async (_, later, why) => {
  for (const answer of [undefined, true, false])
    expect(await ask(later, answer)).toEqual({ settled: expect.stringMatching(why) });
});
