import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { DEFINITIONS, generatedFiles } from './files.ts';

it.each([...generatedFiles()])('the generated file %s is up to date; if not, run "npm run generate"', (path, text) => {
  expect(readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8')).toBe(text);
});

it('the API reference describes every field of a spec, and shows every description', () => {
  const page = generatedFiles().get('docs/reference/api.md');
  const described = DEFINITIONS.flatMap(({ descriptions = {} }) => Object.keys(descriptions));

  expect(page.match(/^.*\| (Required\.)? \|$/gm)).toBeNull();
  expect(described.filter((path) => path.startsWith('spec.') && !page.includes(`\`${path}\``))).toEqual([]);
});
