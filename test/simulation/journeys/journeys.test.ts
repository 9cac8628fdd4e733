import { describe, expect, it } from 'vitest';
import { limitOf } from '../tally.ts';
import { FOUND } from './found.ts';
import { failuresOf, LIMITS } from './limits.ts';
import { reportOf, travel } from './travel.ts';

describe('a simulated user who follows the advice of Ichor', () => {
  it.each(Object.entries(FOUND))('passes every check in the scenario: %s', async (_, journey) => {
    const outcome = await travel(journey);

    expect(outcome.violation?.check, reportOf(journey, outcome)).toBeUndefined();
  });

  it.each(Object.entries(LIMITS))('still meets the known limit: %s', async (name, { journey }) => {
    const outcome = await travel(journey);
    const met = failuresOf(journey, outcome).map((failure) => limitOf(LIMITS, failure));

    expect(met, reportOf(journey, outcome)).toEqual([name]);
  });
});
