import { expect, it } from 'vitest';
import { ago, anObservation } from '../../../test/builders/rotation.ts';
import { contextOf } from '../tracks.ts';
import { renewTokens } from './token-renewal.ts';

it.each([
  ['old', undefined, 'restart w1'],
  ['renewed', undefined, 'restart w2'],
  ['unknown', undefined, 'restart w2'],
  ['old', 5, 'AwaitingTokens'],
  ['renewed', 5, 'restart w2'],
  ['old', 61, 'restart w2'],
  ['no-kubelet', 61, 'NodeNotReady'],
])('the renewal of tokens, with w1 %s and restarted %s s ago, and w2 old: %s', (state, seconds, expected) => {
  const shared = contextOf(anObservation({ stage: 'Issuing' }));
  const kubeletRestarts = seconds ? [{ machine: 'w1', requestedAt: ago(seconds) }] : [];
  const context = { shared, status: { kubeletRestarts }, observation: { machines: [] }, nodes: [] };

  const { effect, reason } = renewTokens(context, [
    { name: 'w1', state },
    { name: 'w2', state: 'old' },
  ]);

  expect(effect?.kind === 'restart-kubelet' ? `restart ${effect.machine}` : reason).toBe(expected);
});
