import { globSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { TALOS_FEATURES, talosHas, talosLacks } from './talos-versions.ts';

it('the table of features by Talos version lists every API call and resource type that the Talos client uses', () => {
  const source = globSync(`${import.meta.dirname}/../talos/**/*.ts`)
    .filter((path) => !path.endsWith('.test.ts'))
    .map((path) => readFileSync(path, 'utf8'))
    .join('\n');
  const used = [...source.matchAll(/(?:ServiceService|StateService)\.(\w+)|'(\w+\.\w+\.talos\.dev)'/g)];
  const rows = Object.keys(TALOS_FEATURES).map((name) => name.toLowerCase());

  expect(used.length).toBeGreaterThan(50);
  expect(used.map(([, call, type]) => call ?? type).filter((name) => !rows.includes(name.toLowerCase()))).toEqual([]);
});

it.each([
  ['v1.9.6', 'persistentConfig', false],
  ['1.10.0', 'persistentConfig', true],
  ['1.9.6', 'anyKeyType', false],
  ['v1.10.2', 'anyKeyType', false],
  ['v1.10.3', 'anyKeyType', true],
  ['1.11.0', 'anyKeyType', true],
  ['1.13.9', 'rebootMode', true],
  ['1.14.0-rc.1', 'rebootMode', false],
  ['v1.15.0-beta.1', 'etcdDocuments', true],
  ['v2.0.0', 'etcdRestartsItself', true],
  ['v2.0.0', 'rebootMode', false],
])('looks up whether Talos %s has the feature %s (expected: %s)', (version, feature, expected) => {
  expect(talosHas(version, feature)).toBe(expected);
  expect(talosLacks(version, feature)).toBe(!expected);
});
