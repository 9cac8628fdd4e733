import { describe, expect, it } from 'vitest';
import { historyOf } from '../../../test/builders/history.ts';
import { mergeChanges, newestChanges } from './changes.ts';
import { abandonedValues, relation, replacementOf, rotatedAt, usedValues } from './order.ts';

describe("relation, which uses the rotation history to order a node's and the store's value of a secret,", () => {
  it.each([
    ['the values are equal', '', 'a', 'a', 'same'],
    ['nothing is recorded', '', 'a', 'b', 'unknown'],
    ['the node missed a change', 'a>b', 'b', 'a', 'node-is-behind'],
    ['the store missed a change', 'a>b', 'a', 'b', 'store-is-behind'],
    ['the node missed several changes', 'a>b b>c c>d', 'd', 'a', 'node-is-behind'],
    ['the store missed several changes', 'a>b b>c c>d', 'a', 'd', 'store-is-behind'],
    ['the dates of a chain are out of order', 'b>c a>b', 'a', 'c', 'store-is-behind'],
    ['the node uses the new value of a change that has only begun', 'a>b:begun', 'a', 'b', 'store-is-behind'],
    ['the node uses the value of an abandoned change', 'a>b:abandoned', 'a', 'b', 'unknown'],
    ['two copies rotated the same value', 'a>b a>c', 'b', 'c', 'unknown'],
    ['a link of the chain is missing', 'a>b c>d', 'd', 'a', 'unknown'],
    ['a value has returned, and the node has the interim one', 'a>b b>a', 'a', 'b', 'node-is-behind'],
    ['a value has returned, and the store has the interim one', 'a>b b>a', 'b', 'a', 'store-is-behind'],
    ['the return of a value was abandoned', 'a>b b>a:abandoned', 'b', 'a', 'node-is-behind'],
    ['a returned value was replaced again', 'a>b b>a a>c', 'c', 'b', 'node-is-behind'],
  ])('determines whether the node or the store is behind when %s', (_situation, changes, stored, onNode, expected) => {
    expect(relation(historyOf(changes), 'talos', stored, onNode)).toBe(expected);
  });

  it('ignores history entries that belong to a different secret', () => {
    expect(relation(historyOf('a>b'), 'etcd', 'a', 'b')).toBe('unknown');
  });

  it('returns "unknown" if the changes from A to B and from B to A have the same date', () => {
    const history = historyOf('a>b b>a').map((each) => ({ ...each, startedAt: '2026-01-01T00:00:00.000Z' }));
    expect(relation(history, 'talos', 'a', 'b')).toBe('unknown');
  });
});

describe('replacementOf, which searches the rotation history,', () => {
  it.each([
    ['a>b', true],
    ['a>b:replaced', true],
    ['a>b:begun', false],
    ['a>b:abandoned', false],
    ['a>a', false],
    ['a>b b>a:begun', false],
    ['a>b b>a a>c', true],
  ])('reports a secret as replaced only past the point of no return (history %s: %s)', (changes, expected) => {
    expect(replacementOf(historyOf(changes), 'talos', 'a') !== undefined).toBe(expected);
  });
});

it("the rotation history counts an aborted rotation's new secret as unused until another rotation installs that secret", () => {
  expect(usedValues(historyOf('a>b:abandoned'))).toEqual(new Set());
  expect(abandonedValues(historyOf('a>b:abandoned'))).toEqual(new Set(['b']));
  expect(usedValues(historyOf('a>b:abandoned a>b'))).toEqual(new Set(['a', 'b']));
  expect(abandonedValues(historyOf('a>b:abandoned a>b'))).toEqual(new Set());
});

it('rotatedAt returns when the last rotation that installed a secret completed', () => {
  const history = historyOf('a>b b>a a>b b>c:replaced');
  expect(rotatedAt(history, 'talos', 'b')).toBe(history[2].completedAt);
  expect(rotatedAt(history, 'talos', 'c')).toBeUndefined();
});

describe('mergeChanges, which merges two copies of the rotation history,', () => {
  it('gives the same result in either order, and when the merge is repeated', () => {
    const [ours, theirs] = [historyOf('a>b b>c:begun'), historyOf('a>b:begun b>c c>d:begun')];
    const union = mergeChanges(ours, theirs);
    expect(union).toEqual(historyOf('a>b b>c c>d:begun'));
    expect(mergeChanges(theirs, ours, union)).toEqual(union);
  });

  it('prefers the outcome "replaced" if one copy records a change as replaced and the other as aborted', () => {
    expect(mergeChanges(historyOf('a>b:replaced'), historyOf('a>b:abandoned'))).toEqual(historyOf('a>b:replaced'));
  });
});

it('limits the history of each secret separately, so that frequent key rotations do not push out a CA change', () => {
  const history = [...historyOf('a>b'), ...historyOf('k>l l>m m>n', 'etcd-encryption')];
  expect(newestChanges(history, 2).map(({ to }) => to)).toEqual(['b', 'm', 'n']);
});
