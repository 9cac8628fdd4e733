import { expect, it } from 'vitest';
import { storedFailures } from './failures.ts';

const tries = (count) =>
  Array.from({ length: count }, (_, index) => [
    { reason: 'VerifyingKeys', message: 'verifying tokens' },
    { reason: 'CallFailed', message: `verify-tokens: cause ${index}` },
    { reason: 'NotQuiescent', message: 'the reply was lost' },
  ]).flat();

it('the failure count of a step includes every failed call since the operation last made progress, whatever the cause', () => {
  const progress = { reason: 'StageProved', message: 'entering Issuing' };

  expect(storedFailures({ history: tries(5) }, 'VerifyingKeys')).toBe(5);
  expect(storedFailures({ history: [...tries(5), progress, ...tries(2)] }, 'VerifyingKeys')).toBe(2);
  expect(storedFailures({ history: tries(5) }, 'ReplacingBundle')).toBe(1);
});
