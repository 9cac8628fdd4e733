import { expect, it } from 'vitest';
import { withoutBareFlags, withSelection } from './steps.ts';

const selected = (text: string): string => withSelection(text, () => ['--dir', '/my prod']);

it.each([
  'Resume it with ichor operation resume@. Or pass --dir to it.',
  'Run ichor config apply@ --approve-node w1.example, then `ichor etcd backup now@`.',
  'See ichor cluster status@, or run ichor cluster bundle-export prod -n ichor-system',
  'Run ichor cluster import, or ichor policy approve pair.',
])('selects the cluster once, at each @ of "%s"', (text) => {
  const expected = text.replaceAll('@', " --dir '/my prod'");

  expect(selected(text.replaceAll('@', ''))).toBe(expected);
  expect(selected(expected)).toBe(expected);
});

it('gives a browser no flag without its command', () => {
  const text =
    'Power on w1. If it has moved, pass --node-address, or with the controller set spec.address. Or run ichor operation resume --drain never.';

  expect(withoutBareFlags(text, false)).toBe('Power on w1. Or run ichor operation resume --drain never.');
  expect(withoutBareFlags(text, true)).toContain('If it has moved, set spec.address.');
});
