import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { adviceFor, REASONS } from '../../../api/v1alpha1/index.ts';
import { aCliEnvironment } from '../../../test/builders/cli.ts';
import { splitWords } from '../../../test/support/screen.ts';
import { runCli } from '../run-cli.ts';
import { textTable } from '../text-table.ts';
import { wrap } from './wrap.ts';

const lines = (text, columns) => wrap(text, columns).split('\n');
const words = (text) => text.split(/\s+/).filter(Boolean);

describe('wrapped prose', () => {
  it.each([
    ['', '  '],
    ['  - ', '    '],
    ['1. ', '   '],
    ['what to do  ', '            '],
    ['what to do  2. ', '               '],
    ['12:00:00Z   ', '            '],
    ['  # ', '  # '],
  ])('indents continuation lines to match the prefix of the first line (prefix "%s", indent "%s")', (lead, indent) => {
    const [first, second] = lines(`${lead}${'word '.repeat(14)}end`, 60);

    expect([first.startsWith(`${lead}word`), second.startsWith(`${indent}word`)]).toEqual([true, true]);
  });

  it('loses no word and splits no word, at any terminal width', async () => {
    const word = fc.oneof(
      fc.stringMatching(/^[a-z./=-]{1,24}[.,:]?$/),
      fc.constantFrom('ichor', 'kubectl', '--dir', 'Run:', "node's", 'and', '-', ' '),
    );
    const text = fc.array(word, { maxLength: 60, size: 'max' }).map((all) => all.join(' '));
    await fc.assert(
      fc.property(text, fc.integer({ min: 40, max: 130 }), (given, columns) => {
        const wrapped = wrap(given, columns);

        expect(words(wrapped)).toEqual(words(given));
        expect(splitWords(wrapped, columns)).toEqual([]);
      }),
      { seed: 1, numRuns: 500 },
    );
  });

  it('fits into 80 columns for the advice text of every status reason', () => {
    const all = Object.keys(REASONS).flatMap((reason) => lines(`what to do  ${adviceFor(reason)}`, 80));

    expect(all.filter((line) => line.length > 80)).toEqual([]);
  });
});

describe('a command in wrapped text', () => {
  it.each([
    'ichor operation resume --restart-policy never',
    'ichor cluster bundle-export first -n on --to FILE',
    "SOPS_EDITOR='cp /a  b' sops edit e && sops rotate -i e",
    '(cd /prod && talm init --encrypt)',
    'ansible-vault encrypt --output vault.yaml secrets.yaml',
    'talosctl etcd alarm disarm',
    `kubectl -n kube-system patch pod a -p '{"b": "c, and  d"}'`,
    "ichor config apply --dir '/it'\\''s  here'",
  ])('stays on one line wherever it is in a sentence: %s', (command) => {
    for (let before = 0; before < 30; before += 1) {
      expect(wrap(`${'so '.repeat(before)}run ${command} and wait until it has finished.`, 64)).toContain(command);
    }
  });

  it('keeps a suggested option and its value on one line', () => {
    expect(lines('Continue without w1. Repeat the command with --exclude-node w1', 60).at(-1)).toBe(
      '  --exclude-node w1',
    );
  });

  it('gets a line of its own at the end of a wrapped sentence', () => {
    expect(lines('  - If the node is gone for good, continue without it. Run: ichor config apply', 50)).toEqual([
      '  - If the node is gone for good, continue without',
      '    it. Run:',
      '    ichor config apply',
    ]);
  });

  it.each([
    "ichor operation resume rotate-20261229-132155 --exclude-node w1 --dir '/home/you/my clusters/prod'",
    'for address in 192.0.2.10 192.0.2.11; do sudo ifconfig lo0 alias "$address" up; done',
  ])('stays one line if wider than the terminal, padded so that the terminal wraps between words: %s', (command) => {
    const [lead, line, ...rest] = lines(`To continue, run:\n  ${command}`, 50);

    expect([lead, line.trim().replaceAll(/ +/g, ' '), rest]).toEqual(['To continue, run:', command, []]);
    expect(splitWords(line, 50)).toEqual([]);
  });
});

describe('a table that is too wide', () => {
  it('wraps its last column', () => {
    const table = textTable([
      ['NAME', 'DETAIL'],
      ['cp1', 'one two three four five six seven eight nine ten'],
    ]);

    expect(lines(`${table}\nThe end.`, 40)).toEqual([
      'NAME  DETAIL',
      'cp1   one two three four five six seven',
      '      eight nine ten',
      'The end.',
    ]);
  });

  it('moves the columns that do not fit under each row', () => {
    const table = textTable([
      ['USER', 'USER AGENT', 'LAST SEEN', 'STATE'],
      ['admin', 'kubectl/v1.34.3 (linux/amd64)', '2026-12-29', 'old'],
      ['ci', 'curl', '2026-12-28', '-'],
    ]);

    expect(lines(table, 40)).toEqual([
      'USER   USER AGENT',
      'admin  kubectl/v1.34.3 (linux/amd64)',
      '    last seen: 2026-12-29; state: old',
      'ci     curl',
      '    last seen: 2026-12-28',
    ]);
  });
});

describe('the output of a command', () => {
  async function printedBy(args, isTerminal) {
    const { environment, printed } = aCliEnvironment({ isTerminal, env: { NO_COLOR: '1' } });
    await runCli(args, environment);
    return printed.stdout + printed.stderr;
  }

  it.each([
    ['a help text', ['cluster', 'access', '--help']],
    ['a usage error', ['cluster', 'status', `--${'x'.repeat(85)}`]],
    ['an error', ['help', 'x'.repeat(85)]],
  ])('is wrapped to fit a terminal, but not when piped: %s', async (_name, args) => {
    const [shown, piped] = [await printedBy(args, true), await printedBy(args, false)];

    expect(shown.split('\n').filter((line) => line.length > 100)).toEqual([]);
    expect(piped.split('\n').some((line) => line.length > 100)).toBe(true);
  });

  it.each([
    ['completion', 'bash'],
    ['completion', 'bash', '-o', 'json'],
  ])('is not wrapped, even on a terminal, if it is meant for a program: `ichor %s %s`', async (...args) => {
    expect(await printedBy(args, true)).toBe(await printedBy(args, false));
  });
});
