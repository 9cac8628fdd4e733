import { expect, it } from 'vitest';
import type { CensusGroup } from '../../../pkg/etcd/index.ts';
import { type EncryptionLayout, IDENTITY, layoutValues } from '../../../pkg/machineconfig/index.ts';
import { createEncryptionKey, type EncryptionKey } from '../../../pkg/pki/index.ts';
import { isUnknownKey, layoutThatReads, neededKeys } from './snapshot-keys.ts';

const [current, old] = [createEncryptionKey('secretbox', 'key2'), createEncryptionKey('secretbox', 'key2')];
const other = createEncryptionKey('aesgcm', 'other');
const secrets = (...ciphers: EncryptionLayout[0]['ciphers']) => ({ resources: ['secrets'], ciphers });

function group(directory: string, openedBy?: EncryptionKey, keyName = openedBy?.name ?? ''): CensusGroup {
  const provider = openedBy?.provider ?? 'identity';
  return { directory, provider, keyName, count: 1, examples: [], ...(openedBy && { openedBy }) };
}

it.each<[string, EncryptionLayout, CensusGroup[], EncryptionLayout]>([
  [
    'drops an unused read key',
    [secrets(current, other, IDENTITY)],
    [group('secrets', current)],
    [secrets(current, IDENTITY)],
  ],
  ['replaces a key of the same name', [secrets(current)], [group('secrets', old)], [secrets(old)]],
  [
    'keeps two keys of one name',
    [secrets(current)],
    [group('secrets', old), group('secrets', current)],
    [secrets(current, old)],
  ],
  [
    'uses the key name that is stored with the encrypted object',
    [secrets(current)],
    [group('secrets', old, 'ichor-1')],
    [secrets(current, { ...old, name: 'ichor-1' })],
  ],
  ['reads plain objects', [secrets(current)], [group('secrets'), group('pods')], [secrets(current, IDENTITY)]],
  [
    'reads a resource that has no rule',
    [secrets(current)],
    [group('deployments', other)],
    [secrets(current), { resources: ['*.*'], ciphers: [IDENTITY, other] }],
  ],
  [
    'keeps the keys of separate rules apart',
    [secrets(current), { resources: ['*.example.com'], ciphers: [other] }],
    [group('secrets', current), group('example.com/widgets', other), group('pods')],
    [secrets(current), { resources: ['*.example.com'], ciphers: [other] }],
  ],
  [
    'matches built-in resources with a group wildcard',
    [{ resources: ['*.apps'], ciphers: [other] }],
    [group('deployments', other)],
    [{ resources: ['*.apps'], ciphers: [other] }],
  ],
])(
  'builds an encryption config that can read every object in an etcd snapshot (the config %s)',
  (_name, base, groups, expected) => {
    expect(layoutValues(layoutThatReads(base, { groups }))).toEqual(layoutValues(expected));
  },
);

it('reports the encryption key of a snapshot as unknown if the known key with that name does not decrypt the objects', () => {
  const groups = [{ ...group('secrets'), provider: 'secretbox', keyName: 'key2' }];

  expect(neededKeys([secrets(current)], { groups }).filter(isUnknownKey)).toMatchObject([{ name: 'key2', objects: 1 }]);
});
