import { expect, it } from 'vitest';
import { adviceFor, adviceText, CLAUSES } from '../../api/v1alpha1/index.ts';
import { pageText, withSelection } from './steps.ts';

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

it.each([
  ['ichor-system', 'set spec.address of its TalosMachine'],
  ['', 'restart ichor ui with --node-address'],
])('tells a browser where a flag goes (namespace: "%s")', (namespace, cure) => {
  const advice = adviceText({
    reason: 'MachineUnknown',
    remedies: [
      { action: 'fix', description: `If w1 has moved, ${CLAUSES.newAddress.cli}.` },
      { action: 'rerun', description: 'Continue without w1.', args: ['--exclude-node', 'w1'] },
    ],
  });

  expect(pageText(advice, { namespace, selection: () => [] }).split('\n')).toEqual([
    'Do one of these:',
    `1. If w1 has moved, ${cure}.`,
    '2. Continue without w1. For that, use the CLI with --exclude-node w1',
  ]);
});

it('gives a browser the whole command for a way out that needs a flag', () => {
  expect(pageText(adviceFor('AwaitingStorage'), { namespace: '', selection: () => ['--dir', '/prod'] })).toContain(
    'To reboot anyway, run ichor operation resume --dir /prod --ignore-storage NAMES.',
  );
});
