import { expect, it } from 'vitest';
import { excerpt, onTerminal, withOutputs } from './blocks.ts';

const page = (text: string): string => `Before.\n\n<!-- output: plan -->\n\`\`\`text\n${text}\n\`\`\`\n\nAfter.\n`;

it('keeps an output block in the docs if only fingerprints, times and layout differ', () => {
  const stored = page('talos  882acb8efd6c75c0, 5 min 1 s');

  expect(withOutputs(stored, { plan: 'talos bd8b407a2f13e8b1, 59 s' })).toBe(stored);
});

it('replaces an output block in the docs if its words have changed', () => {
  expect(withOutputs(page('cp1 in sync'), { plan: 'cp1 DRIFTED' })).toBe(page('cp1 DRIFTED'));
});

it('replaces an output block that has the same words but is wider than the terminal', () => {
  const plan = 'word '.repeat(20).trim();

  expect(withOutputs(page(plan), { plan: onTerminal(plan) })).toBe(page(onTerminal(plan)));
});

it('keeps an output block that fits the terminal if a longer time makes the new output wider', () => {
  const row = (age) => `rotate-all${' '.repeat(66)}${age}`;

  expect(withOutputs(page(row('3m5s')), { plan: row('2m11s') })).toBe(page(row('3m5s')));
});

it('wraps an excerpt as a terminal of 80 columns does, and keeps a wider command on one line', () => {
  const command = `  ichor cluster status --dir /${'a'.repeat(60)}`;

  expect(excerpt(`  - ${'word '.repeat(17)}end\n${command}`, [/word/])).toBe(
    `  - ${'word '.repeat(14)}word\n    word word end\n${command}`,
  );
});

it('marks the lines that an excerpt omits, and fails if a requested part is missing from the output', () => {
  expect(excerpt('a\nb\nc\nd\ne\n', [/b/, /c/], [/d/, /e/])).toBe('...\nb\n...\nd\n...');
  expect(() => excerpt('a\n', [/b/])).toThrow('no line matches /b/');
});
