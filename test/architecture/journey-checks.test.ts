import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';

const CHECKS = join(import.meta.dirname, '../simulation/journeys/checks');

it.each(readdirSync(CHECKS))('the simulation check %s imports only product code and other checks', (name) => {
  const imports = [...readFileSync(join(CHECKS, name), 'utf8').matchAll(/from '([^']+)'/g)].map(([, path]) => path);

  expect(imports.filter((path) => !/^(\.\/[\w-]+\.ts$|(\.\.\/){4}(api|pkg|internal)\/)/.test(path))).toEqual([]);
});
