import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { COMMANDS } from './commands/index.ts';
import { referenceText } from './reference.ts';

it('the generated CLI reference matches docs/reference/cli.md; run "npm run generate" if this fails', () => {
  expect(readFileSync(new URL('../../docs/reference/cli.md', import.meta.url), 'utf8')).toBe(referenceText(COMMANDS));
});

it('the CLI reference lists aliases, choices and defaults', () => {
  const text = referenceText(COMMANDS);

  expect(text).toContain('Alias: `ichor operation delete`.');
  expect(text).toContain('| `-o, --output <format>` | output format; one of `text`, `json`, `yaml`; default `text` |');
});
