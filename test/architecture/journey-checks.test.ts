import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';

const CHECKS = join(import.meta.dirname, '../simulation/journeys/checks');

it.each(readdirSync(CHECKS))('%s cannot read the journey that it checks', (name) => {
  const imports = [...readFileSync(join(CHECKS, name), 'utf8').matchAll(/from '([^']+)'/g)].map(([, path]) => path);

  expect(imports.filter((path) => !/^(\.\/[\w-]+\.ts$|(\.\.\/){4}(api|pkg|internal)\/)/.test(path))).toEqual([]);
});
