import { expect } from 'vitest';
import { limitOf } from '../../tally.ts';
import { LIMITS } from '../limits.ts';
import { isSafetyRule } from '../rules.ts';
import { run } from '../run.ts';
import { worseThan } from './result.ts';
import { CORPUS, readResults } from './stored.ts';

/** Expects a result that is no worse than the record. A record does not excuse a broken safety rule: only a pin does. */
export async function expectNoWorse(name: string): Promise<void> {
  const { result, failures } = await run(CORPUS.get(name));
  expect(worseThan(readResults().get(name), result), `npm run corpus -- --verbose "${name}"`).toEqual([]);
  const unpinned = failures.filter((each) => isSafetyRule(each.rule) && limitOf(LIMITS, each) === undefined);
  expect(
    unpinned.map(({ rule, message }) => `${rule}: ${message}`),
    'broken safety rules without a pin',
  ).toEqual([]);
}
