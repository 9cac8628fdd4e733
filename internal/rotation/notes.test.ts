import { expect, it } from 'vitest';
import { ifRebooted } from './notes.ts';

it.each([
  ['interruption', 'background'],
  ['risk', 'risk'],
] as const)('shows the %s of a reboot that is not expected as %s, with its condition', (rank, shown) => {
  expect(ifRebooted({ rank, text: 'Down.' })).toEqual({ rank: shown, text: 'Only if a node has to reboot: Down.' });
});
