import { describe, expect, it } from 'vitest';
import { journeyOf } from './draw.ts';
import { FOUND, LIMITS } from './found.ts';
import type { Journey } from './journey.ts';
import { reportOf, travel } from './travel.ts';

async function expectOutcome(journey: Journey, check?: string): Promise<void> {
  const outcome = await travel(journey);
  expect(outcome.violation?.check, reportOf(journey, outcome)).toBe(check);
}

describe('journeys', () => {
  it.each([105, 128, 129, 135, 140, 141, 144, 158, 162, 170])('seed %i passes in a directory', (seed) =>
    expectOutcome(journeyOf(seed)),
  );

  it.each([105, 128, 129])('seed %i passes with the controller', (seed) =>
    expectOutcome(journeyOf(seed, 'controller')),
  );

  it.each(Object.entries(FOUND))('%s', (_, journey) => expectOutcome(journey));

  it.each(Object.entries(LIMITS))('known limit: %s', (_, { journey, check }) => expectOutcome(journey, check));
});
