import { describe, expect, it } from 'vitest';
import { journeyOf } from '../journeys/draw.ts';
import { reportOf, travel } from '../journeys/travel.ts';

// The seeds draw short journeys on one node. Choose others when the draw changes.
describe('a drawn journey', () => {
  it.each([24, 48, 97])('passes in a directory: seed %i', async (seed) => {
    const journey = journeyOf(seed);
    const outcome = await travel(journey);

    expect(outcome.violation, reportOf(journey, outcome)).toBeUndefined();
  });

  it('ends with the controller as it does in a directory', async () => {
    const journey = journeyOf(69, 'controller');
    const outcome = await travel(journey);

    expect(outcome.violation, reportOf(journey, outcome)).toBeUndefined();
    expect(outcome.story).toContain('--- the same journey in a directory');
  });
});
