import { expect, it } from 'vitest';
import { adviceText } from '../../api/v1alpha1/index.ts';
import { forBrowser, withoutBareFlags, withSelection } from './steps.ts';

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

it.each([
  [true, 'set spec.address of its TalosMachine'],
  [false, 'restart ichor ui with --node-address'],
])('tells a browser where a flag goes (controller: %s)', (hasController, cure) => {
  const moved = 'If w1 has moved, pass --node-address, or with the controller set spec.address of its TalosMachine.';
  const advice = adviceText({
    reason: 'NodeUnreachable',
    remedies: [
      { action: 'fix', description: moved },
      { action: 'rerun', description: 'Continue without w1.', args: ['--exclude-node', 'w1'] },
    ],
  });

  expect(forBrowser(advice, hasController).split('\n')).toEqual([
    'Do one of these:',
    `1. If w1 has moved, ${cure}.`,
    '2. Continue without w1. For that, use the CLI with --exclude-node w1',
  ]);
  expect(forBrowser(`${moved} For that, use --exclude-node w1.`, hasController)).toBe(
    `If w1 has moved, ${cure}. For that, use the CLI with --exclude-node w1.`,
  );
});
