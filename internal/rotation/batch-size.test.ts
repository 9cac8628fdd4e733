import { expect, it } from 'vitest';
import { workerBatchSize } from './batch-size.ts';
import { DEFAULT_SETTINGS } from './context.ts';
import type { Observation } from './observation.ts';

it.each([
  [50, undefined, 5],
  [497, undefined, 50],
  [497, 1, 1],
])('splits %i workers, with workerBatchSize set to %s, into batches of %i', (count, given, expected) => {
  const machines = Array(count).fill({ role: 'worker' });
  const observation = { machines, operation: { spec: { workerBatchSize: given } } } as unknown as Observation;

  expect(workerBatchSize({ observation, settings: DEFAULT_SETTINGS })).toBe(expected);
});
