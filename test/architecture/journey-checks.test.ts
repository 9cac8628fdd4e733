import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';

const CHECKS = join(import.meta.dirname, '../simulation/journeys/checks');

it.each(readdirSync(CHECKS))('the check %s imports no test code that knows the simulated user actions', (name) => {
  const imports = [...readFileSync(join(CHECKS, name), 'utf8').matchAll(/from '([^']+)'/g)].map(([, path]) => path);

  expect(imports.filter((path) => !/^(\.\/[\w-]+\.ts$|(\.\.\/){4}(api|pkg|internal)\/)/.test(path))).toEqual([]);
});
