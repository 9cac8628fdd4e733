import { describe, expect, it } from 'vitest';
import type { Mapping } from '../../yaml/index.ts';
import { recipientsOf } from './metadata.ts';

const recipients = (metadata: Mapping): Mapping =>
  recipientsOf({ type: 'yaml', isBinary: false, indent: 4, metadata }, 'secrets.yaml');

describe('reading the recipients of a SOPS file', () => {
  it.each<[string, Mapping, Mapping]>([
    ['pgp', { fp: 'AAAA' }, { pgp: ['AAAA'] }],
    [
      'kms',
      { arn: 'arn', role: 'role', context: { a: 'b' } },
      { kms: [{ arn: 'arn', role: 'role', context: { a: 'b' }, aws_profile: '' }] },
    ],
    ['gcp_kms', { resource_id: 'id' }, { gcp_kms: [{ resource_id: 'id' }] }],
    ['hckms', { key_id: 'id' }, { hckms: [{ key_id: 'id' }] }],
    [
      'azure_kv',
      { vault_url: 'url', name: 'k', version: '1' },
      { azure_keyvault: [{ vaultUrl: 'url', key: 'k', version: '1' }] },
    ],
    [
      'hc_vault',
      { vault_address: 'url', engine_path: 'transit', key_name: 'k' },
      { hc_vault: ['url/v1/transit/keys/k'] },
    ],
  ])('converts a %s key in the metadata of a SOPS file to the key group of a creation rule', (type, key, group) => {
    expect(recipients({ age: [], [type]: [{ ...key, enc: 'data key' }] })).toEqual({ key_groups: [group] });
  });

  it('refuses a key type that it does not know, because dropping it would lock someone out', () => {
    expect(() => recipients({ age: [{ recipient: 'age1' }], future_kms: [{ id: 'id' }] })).toThrow('type future_kms');
  });
});
