import { expect, it } from 'vitest';
import { historyOf } from '../../../test/builders/history.ts';
import { parsePublished, withPublished } from './published.ts';

const [change] = historyOf('a>b');

it.each([
  ['missing', undefined],
  ['not JSON', '{'],
  ['not a list', '{"changes": []}'],
  ['for an unknown secret', JSON.stringify([{ ...change, target: 'other' }])],
  ['with an escape sequence as its name', JSON.stringify([{ ...change, operation: '\u001b[2J' }])],
  ['oversized', JSON.stringify([change]) + ' '.repeat(600_000)],
])('an unusable rotation history in the cluster (%s) is read as empty and replaced', (_what, text) => {
  expect(parsePublished(text)).toEqual([]);
  expect(parsePublished(withPublished(text, [change]))).toEqual([change]);
});

it('publishing an outdated rotation history keeps the newer entries and outcomes already in the cluster', () => {
  const theirs = historyOf('a>b b>c');
  expect(parsePublished(withPublished(JSON.stringify(theirs), historyOf('a>b:begun')))).toEqual(theirs);
});

it("publishing the rotation history keeps this store's entries even if the cluster's copy is flooded with newer entries", () => {
  const flood = historyOf('x>y '.repeat(1_000)).slice(1);
  const published = parsePublished(withPublished(JSON.stringify(flood), [change]));
  expect(published).toContainEqual(change);
  expect(published).toHaveLength(26);
});
