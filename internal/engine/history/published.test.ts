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
])('reads a published history that is %s as empty, and replaces it', (_what, text) => {
  expect(parsePublished(text)).toEqual([]);
  expect(parsePublished(withPublished(text, [change]))).toEqual([change]);
});

it('keeps what another store has published, and the later outcome of a shared change', () => {
  const theirs = historyOf('a>b b>c');
  expect(parsePublished(withPublished(JSON.stringify(theirs), historyOf('a>b:begun')))).toEqual(theirs);
});

it("keeps a store's own changes when the published history is flooded with newer ones", () => {
  const flood = historyOf('x>y '.repeat(1_000)).slice(1);
  const published = parsePublished(withPublished(JSON.stringify(flood), [change]));
  expect(published).toContainEqual(change);
  expect(published).toHaveLength(26);
});
