import { describe, expect, it } from 'vitest';
import { checkersFor, run } from './harness/index.ts';
import { KNOWN_LIMITS } from './known-limits.ts';
import { simulations } from './one-world.ts';
import { limitOf } from './tally.ts';
import { failuresOf } from './verdict.ts';

describe('a known limit', () => {
  const { mint } = simulations();

  it.each(Object.entries(KNOWN_LIMITS))('still fails, and is recognized, when %s', async (name, { scenario, aim }) => {
    const result = await run(scenario, { mint: mint(), checkers: checkersFor(scenario), aim: aim?.() });
    const failures = failuresOf(scenario, result);

    expect(failures.map((text) => limitOf(KNOWN_LIMITS, { text, scenario, result }) ?? text)).toEqual([name]);
    // The same words do not make a limit of a run that lacks its cause.
    const undisturbed = { ...result, fired: [], world: { ...result.world, lines: [] } };
    expect(limitOf(KNOWN_LIMITS, { text: failures[0], scenario, result: undisturbed })).toBeUndefined();
  });
});
