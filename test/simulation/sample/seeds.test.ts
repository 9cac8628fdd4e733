import { describe, expect, it } from 'vitest';
import { createMint } from '../../../internal/simulator/index.ts';
import { checkersFor, run } from '../harness/index.ts';
import { journeyOf } from '../journeys/draw.ts';
import { reportOf, travel } from '../journeys/travel.ts';
import { keySwarm } from '../key-scenarios.ts';
import { rotationSwarm } from '../rotation-scenarios.ts';
import { shortened } from '../scenarios.ts';
import { failuresOf } from '../verdict.ts';

const mint = await createMint(2);

describe('a scenario sampled from the random fault search', () => {
  const small = (draw, count) =>
    Array.from({ length: 60 }, (_, seed) => shortened(draw(seed + 1)))
      .filter(
        ({ controlPlanes, faultRate, happenings }) => controlPlanes <= 3 && faultRate > 0 && happenings.length > 0,
      )
      .slice(0, count)
      .map((scenario) => [scenario.spec.type, scenario.seed, scenario]);

  it.each([...small(keySwarm, 3), ...small(rotationSwarm, 3)])(
    'violates no safety property (%s, seed %i)',
    async (_type, _seed, scenario) => {
      const result = await run(scenario, { mint, checkers: checkersFor(scenario) });

      expect(failuresOf(scenario, result)).toEqual([]);
      expect(result.looks).toBeGreaterThan(0);
    },
  );
});

// These seeds generate short journeys on one node. Choose other seeds if the generator changes.
describe('a randomly generated sequence of user actions', () => {
  it.each([48, 97])('violates no safety property with a cluster directory (seed %i)', async (seed) => {
    const journey = journeyOf(seed);
    const outcome = await travel(journey);

    expect(outcome.violation, reportOf(journey, outcome)).toBeUndefined();
  });

  it('has the same outcome with the controller as with a cluster directory', async () => {
    const journey = journeyOf(69, 'controller');
    const outcome = await travel(journey);

    expect(outcome.violation, reportOf(journey, outcome)).toBeUndefined();
    expect(outcome.story).toContain('--- the same journey in a directory');
  });
});
