import { describe, expect, it } from 'vitest';
import { FOUND } from './found.ts';
import type { Journey } from './journey.ts';
import { LIMITS } from './limits.ts';
import { reportOf, travel } from './travel.ts';

async function expectOutcome(journey: Journey, check?: string): Promise<void> {
  const outcome = await travel(journey);
  expect(outcome.violation?.check, reportOf(journey, outcome)).toBe(check);
}

describe('a simulated user who follows the advice of Ichor', () => {
  it.each(Object.entries(FOUND))('passes every check in the scenario: %s', (_, journey) => expectOutcome(journey));

  it.each(Object.entries(LIMITS))('still fails a check in the known limitation: %s', (_, { journey, check }) =>
    expectOutcome(journey, check),
  );
});
