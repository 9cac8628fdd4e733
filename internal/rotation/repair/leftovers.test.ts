import { expect, it } from 'vitest';
import { planesWithOldKeys } from './leftovers.ts';

it.each([
  ['every control plane has the restore patch', { cp1: 'new old', cp2: 'new old' }, 'new', 'cp1 cp2'],
  ['every control plane has only the old key', { cp1: 'old', cp2: 'old' }, 'new', 'cp1 cp2'],
  ['one still reads with the old key', { cp1: 'new', cp2: 'new old' }, 'new', 'cp2'],
  ['they write with a key that was retained for reading', { cp1: 'old' }, 'new old', 'cp1'],
  ['that key only reads', { cp1: 'new old' }, 'new old', ''],
  ['one has a stale config, which is simply restored', { cp1: 'new', cp2: 'old' }, 'new', ''],
  ['a key is unknown', { cp1: 'new old other' }, 'new', ''],
])('a repair finds which control planes need a retired key rotated out if %s', (_name, held, current, expected) => {
  const nodes = new Map(Object.entries(held).map(([name, keys]) => [name, keys.split(' ')]));

  const found = planesWithOldKeys({ nodes, current: current.split(' '), retired: ['old'], stored: ['new'] });

  expect(found.join(' ')).toBe(expected);
});
