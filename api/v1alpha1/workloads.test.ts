import { expect, it } from 'vitest';
import { restartPolicyOf } from './workloads.ts';

it.each([
  [undefined, 'Needed', 'Rolling'],
  ['System', 'System', 'Rolling'],
  ['Needed', 'Needed', 'Needed'],
  ['Never', 'Never', 'Never'],
])('resolves the restart policy %s to %s, and to %s after a leak', (restartWorkloads, usual, afterLeak) => {
  expect(restartPolicyOf({ restartWorkloads })).toBe(usual);
  expect(restartPolicyOf({ restartWorkloads, rotation: { compromised: true } })).toBe(afterLeak);
});
