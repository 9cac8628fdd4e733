import { hash } from 'node:crypto';
import { expect, it } from 'vitest';
import type { EncryptionPolicy } from '../../../api/v1alpha1/resources/index.ts';
import { IDENTITY } from '../../../pkg/machineconfig/index.ts';
import { createEncryptionKey } from '../../../pkg/pki/index.ts';
import { kmsKeyChanged, matchesSettings, unlistedResources } from './live.ts';
import { type PolicyKeys, settingsDigest } from './material.ts';

const DEFAULTS: EncryptionPolicy = { interval: '168h', retainKeys: 8 };
const current = createEncryptionKey('secretbox', 'key2');
const other = createEncryptionKey('secretbox', 'other');

it.each<[string, boolean, Partial<EncryptionPolicy>, PolicyKeys]>([
  ['the defaults', true, {}, {}],
  [
    'its own provider, resource and key',
    true,
    { provider: 'secretbox', resources: ['secrets'] },
    { key: current.secret },
  ],
  ['another provider', false, { provider: 'aesgcm' }, {}],
  ['another resource', false, { resources: ['configmaps'] }, {}],
  ['a wildcard', false, { resources: ['*.*'] }, {}],
  ['another key', false, {}, { key: other.secret }],
  ['a backup key', false, {}, { key: current.secret, backupKey: other }],
])("checks whether Talos's default encryption satisfies a policy with %s: %s", (_name, expected, spec, material) => {
  expect(matchesSettings([{ resources: ['secrets'], ciphers: [current] }], { ...DEFAULTS, ...spec }, material)).toBe(
    expected,
  );
});

it("editing a policy's interval or reordering its resources does not count as a change of encryption settings", () => {
  const digest = (spec: Partial<EncryptionPolicy>): string => settingsDigest({ ...DEFAULTS, ...spec }, {});

  expect(digest({ resources: ['pods', 'secrets', 'configmaps'], interval: '1h' })).toBe(
    digest({ resources: ['configmaps', 'pods'] }),
  );
  expect(digest({ retainKeys: 4 })).not.toBe(digest({}));
});

it("detects a KMS key change from the newest key ID that kube-apiserver's metrics show for the configured provider", () => {
  const sample = (provider: string, id: string, time: string): string =>
    `apiserver_envelope_encryption_key_id_hash_status_last_timestamp_seconds{apiserver_id_hash="sha256:0",key_id_hash="sha256:${hash('sha256', id)}",provider_name="${provider}"} ${time}\n`;
  const metrics =
    sample('vault', 'v1', '1.7e+09') + sample('vault', 'v2', '1.8e+09') + sample('other', 'v3', '1.9e+09');

  expect([
    kmsKeyChanged(metrics, 'vault', 'v1'),
    kmsKeyChanged(metrics, 'vault', 'v2'),
    kmsKeyChanged('', 'vault', 'v1'),
  ]).toEqual([true, false, false]);
});

it('finds the resources that a cluster encrypts and its policy does not list', () => {
  const layout = [
    { resources: ['events'], ciphers: [IDENTITY] },
    { resources: ['leases.coordination.k8s.io'], ciphers: [IDENTITY, other] },
    { resources: ['secrets', 'configmaps', '*.apps'], ciphers: [current] },
  ];

  expect(unlistedResources(layout, ['*.apps'])).toEqual(['configmaps']);
});
