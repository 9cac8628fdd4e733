import { expect, it } from 'vitest';
import { gapsUnder } from './coverage.ts';

const TEXT = '# public\nsecrets: {token: one}\ncerts: {os: {crt: other, key: two}}\n';
const BOTH = ['secrets.token', 'certs.os.key'];

it.each([
  [{}, undefined],
  [{ encrypted_regex: '', mac_only_encrypted: true }, undefined],
  [{ encrypted_regex: '^(data|stringData)$' }, BOTH],
  [{ encrypted_regex: '(?i)^KEY$' }, ['secrets.token']],
  [{ encrypted_regex: '^(secrets|certs)$' }, undefined],
  [{ encrypted_regex: '[[:alpha:]]' }, BOTH],
  [{ encrypted_regex: '^(?!crt)' }, BOTH],
  [{ encrypted_regex: '^KEY$|^(?i)TOKEN$' }, ['certs.os.key']],
  [{ encrypted_regex: '^((?i)T)OKEN|(?i)x|KEY' }, ['secrets.token']],
  [{ encrypted_regex: '[(?!]|token|key' }, undefined],
  [{ unencrypted_regex: '^crt$' }, undefined],
  [{ unencrypted_regex: '^os$' }, ['certs.os.key']],
  [{ encrypted_suffix: 'ken' }, ['certs.os.key']],
  [{ unencrypted_suffix: 'ken' }, ['secrets.token']],
  [{ encrypted_comment_regex: 'sops:enc' }, BOTH],
  [{ unencrypted_comment_regex: 'sops:dec' }, undefined],
  [{ unencrypted_comment_regex: 'public' }, BOTH],
])('the rule %j leaves %j unencrypted', (rule, fields) => {
  expect(gapsUnder(rule, TEXT, ['one', 'two'])?.fields).toEqual(fields);
});

it('names a field with a PEM key, as a machine config of Talos 1.15 has', () => {
  const text = 'issuingCA:\n  key: |\n    -----BEGIN EC PRIVATE KEY-----\n    AAAA\n    -----END EC PRIVATE KEY-----\n';

  expect(gapsUnder({ encrypted_regex: '^data$' }, text, [])?.fields).toEqual(['issuingCA.key']);
});
