import { expect, it } from 'vitest';
import { limitOf } from '../tally.ts';
import { expectRules } from './expect-rules.ts';
import { FOUND } from './found.ts';
import { DRAINS } from './found-drains.ts';
import { LIMITS } from './limits.ts';
import { isSafetyRule } from './rules.ts';
import { run } from './run.ts';
import { scenarioOf } from './scenario.ts';

it.each(Object.entries({ ...FOUND, ...DRAINS }))('keeps its promises when %s', (_, scenario) =>
  expectRules(scenario, []),
);

it.each(Object.entries(LIMITS))('still breaks a promise when %s', async (name, { scenario, rules }) => {
  for (const failure of await expectRules(scenario, rules, isSafetyRule)) expect(limitOf(LIMITS, failure)).toBe(name);
});

it('does the same to the applications whenever it runs a seed', async () => {
  const events = async () => (await run(scenarioOf(27))).story.filter((line) => /^\S+ +\S*alder/.test(line));
  const first = await events();

  expect(first).not.toEqual([]);
  expect(await events()).toEqual(first);
});
