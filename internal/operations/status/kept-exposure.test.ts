import { expect, it } from 'vitest';
import { type Unchecked, withKeptExposure } from './kept-exposure.ts';

const [CP1, W1] = [
  { name: 'cp1', role: 'controlplane' },
  { name: 'w1', role: 'worker' },
];

it.each<[string[] | undefined, Unchecked, boolean]>([
  [['w1'], 'all', true],
  [['w1'], [W1], true],
  [['w1'], [CP1], false],
  [undefined, [CP1], true],
  [undefined, [W1], false],
  [undefined, [], false],
])('a leak on %j, with %j unchecked, stays: %s', (nodes, unchecked, stays) => {
  const leak = { kind: 'Exposed', nodes } as const;
  const others = [{ kind: 'Drift' }, { kind: 'Exposed', operation: 'refused' }] as const;

  expect(withKeptExposure([leak, ...others], [], unchecked)).toEqual(stays ? [leak] : []);
  expect(withKeptExposure([leak], [{ kind: 'Exposed' }], unchecked)).toHaveLength(1);
});
