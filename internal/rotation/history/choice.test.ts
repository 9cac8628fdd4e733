import { expect, it } from 'vitest';
import { historyOf } from '../../../test/builders/history.ts';
import { disputeOf, leadersOf, valueIn } from './choice.ts';

/** Each letter of `planes` is a control plane's value, and `lease` lists the values of an unfinished rotation. */
function choice({ planes, lease = '', copy = '', revoked = '' }) {
  const candidates = [...planes].map((fingerprint, index) => ({
    name: `cp${index + 1}`,
    secret: { target: 'talos', fingerprint },
    rank: lease.indexOf(fingerprint),
  }));
  const leaked = [...revoked].map((fingerprint) => ({ fingerprint, revoked: true }));
  const dispute = disputeOf('talos', candidates, { leaked, published: historyOf(copy) });
  return dispute === undefined ? valueIn(leadersOf(candidates)[0]) : 'nothing';
}

it.each([
  ['a', { planes: 'baa' }],
  ['a', { planes: 'baa', copy: 'b>a', revoked: 'b' }],
  ['a', { planes: 'aaa', copy: 'a>b', revoked: 'a' }],
  ['b', { planes: 'aab', lease: 'ab' }],
  ['a', { planes: 'xxa', lease: 'ab' }],
  ['nothing', { planes: 'ab' }],
  ['nothing', { planes: 'ab', copy: 'a>b', revoked: 'a' }],
  ['nothing', { planes: 'aab', copy: 'a>b' }],
  ['nothing', { planes: 'aab', revoked: 'a' }],
  ['nothing', { planes: 'aab', lease: 'ab', copy: 'b>a' }],
])('an import takes %s from %j', (expected, given) => {
  expect(choice(given)).toBe(expected);
});
