import { describe, expect, it } from 'vitest';
import { journeyOf } from './draw.ts';
import { reportOf, travel } from './travel.ts';

const seeds = (count: number): number[] => Array.from({ length: count }, (_, index) => index + 1);

describe.each([
  ['a directory', undefined, seeds(12)],
  ['the controller', 'controller', seeds(4)],
] as const)('journeys with %s', (_, store, sample) => {
  it.each(sample)('pass every check: seed %i', async (seed) => {
    const journey = journeyOf(seed, store);
    const outcome = await travel(journey);

    expect(outcome.violation?.message, reportOf(journey, outcome)).toBeUndefined();
  });
});
