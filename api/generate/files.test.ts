import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { generatedFiles } from './files.ts';

it.each([...generatedFiles()])('the generated file %s is up to date; if not, run "npm run generate"', (path, text) => {
  expect(readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8')).toBe(text);
});
