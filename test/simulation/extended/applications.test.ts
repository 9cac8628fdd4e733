import { describe, it } from 'vitest';
import { expectRules } from '../applications/expect-rules.ts';
import { SAMPLE } from '../applications/found.ts';
import { SAMPLE_DRAINS } from '../applications/found-drains.ts';
import { scenarioOf } from '../applications/scenario.ts';

describe('a rotation under applications', () => {
  it.each(Object.entries({ ...SAMPLE, ...SAMPLE_DRAINS }))('keeps its promises when %s', (_, scenario) =>
    expectRules(scenario, []),
  );

  it.each([16, 27])('keeps its promises with seed %i', (seed) => expectRules(scenarioOf(seed), []));
});
