import { expect, it } from 'vitest';
import { historyOf } from '../../../test/builders/history.ts';
import { isRevival, switchesOf } from './revival.ts';

it.each([
  ['a rotation switches to its new value', 'a>b:replaced', 'a>b:replaced', 'a', 'b', false],
  ['an abort rolls back before the point of no return', 'a>b:begun', 'a>b:begun', 'b', 'a', false],
  ['an abort rolls back to a value that had already returned', 'a>b a>c:begun', 'a>c:begun', 'c', 'a', false],
  ['an abort meets the value of an earlier rotation', 'a>b a>c:begun', 'a>c:begun', 'b', 'a', true],
  ['an older copy aborts after the point of no return', 'a>b:replaced', 'a>b:begun', 'b', 'a', true],
  ['an older copy resumes after a later rotation', 'a>b b>c', 'a>b:begun', 'c', 'b', true],
  ['a repair brings a node forward', 'a>b', '', 'a', 'b', false],
  ['a repair uses a bundle that was set back', 'a>b', '', 'b', 'a', true],
  ['a repair undoes a change that has begun elsewhere', 'a>b:begun', '', 'b', 'a', true],
  ['a rotation returns to the value of its source', 'a>b b>a:begun', 'b>a:begun', 'b', 'a', false],
  ['a repair removes an abandoned value', 'a>b:abandoned', '', 'b', 'a', undefined],
  ['nothing is recorded', '', '', 'b', 'a', undefined],
])(
  'decides whether a config would bring back a replaced secret when %s',
  (_situation, history, running, from, to, expected) => {
    expect(isRevival(historyOf(history), historyOf(running), { target: 'talos', from, to })).toBe(expected);
  },
);

it('only the issuing CA and the write key count as in use, not CAs and keys that are merely accepted', () => {
  const ca = (name) => ({ target: 'talos', fingerprint: `key-${name}`, certificate: name }) as const;
  const key = (fingerprint, isReadOnly) => ({ target: 'etcd-encryption', fingerprint, isReadOnly }) as const;
  const before = [ca('a'), key('k', false)];

  expect(switchesOf(before, [ca('a'), ca('b'), key('k', false), key('l', true)])).toEqual([]);
  expect(switchesOf(before, [ca('b'), ca('a'), key('l', false), key('k', true)])).toEqual([
    { target: 'talos', from: 'a', to: 'b' },
    { target: 'etcd-encryption', from: 'k', to: 'l' },
  ]);
});
