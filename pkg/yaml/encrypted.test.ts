import { describe, expect, it } from 'vitest';
import { decodeLossy, decodeText, encodeText, recogniseEncrypted } from './index.ts';

const VALUE = 'ENC[AES256_GCM,data:AAAA,iv:AA,tag:AA,type:str]';
const SOPS = `sops:\n  mac: ${VALUE}\n`;
const bundle = (value: string) => `trustdinfo:\n  token: ${value}\ncerts: {}\n`;
const CONFIG = `machine:\n  token: ${VALUE}\ncluster: {}\n${SOPS}`;

describe('recognising an encrypted file', () => {
  it.each([
    ['SOPS', 'yaml', 'bundle', bundle(VALUE) + SOPS],
    ['SOPS', 'json', 'bundle', JSON.stringify({ trustdinfo: {}, certs: {}, sops: { mac: VALUE } })],
    ['SOPS', 'yaml', 'bundle', `# prod\n${JSON.stringify({ trustdinfo: {}, certs: {}, sops: { mac: VALUE } })}`],
    ['SOPS', 'yaml', 'machine config', CONFIG],
    ['SOPS', 'yaml', 'machine config', `kind: ${VALUE}\n${SOPS}--- # main\n${CONFIG}`],
    ['SOPS', 'yaml', 'talosconfig', `context: ${VALUE}\ncontexts: {}\n${SOPS}`],
    ['SOPS', 'yaml', 'kubeconfig', `clusters: []\ncontexts: []\n${SOPS}`],
    ['SOPS', 'yaml', undefined, `machine:\n  network: ${VALUE}\n${SOPS}`],
    ['SOPS', 'yaml', undefined, `kind: Secret\ndata:\n  talosconfig: ${VALUE}\n${SOPS}`],
    ['SOPS', 'json', undefined, JSON.stringify({ resources: [{ trustdinfo: {}, certs: {} }], sops: { mac: VALUE } })],
    ['SOPS', 'binary', undefined, JSON.stringify({ data: VALUE, sops: { mac: VALUE } })],
    ['talm', 'yaml', 'bundle', bundle('ENC[AGE,data:AAAA]')],
    ['Ansible Vault', 'yaml', 'bundle', bundle('!vault |\n    $ANSIBLE_VAULT;1.1;AES256\n    3132')],
    ['Ansible Vault', 'binary', undefined, '$ANSIBLE_VAULT;1.2;AES256;prod\n3132\n'],
    ['age', 'binary', undefined, 'age-encryption.org/v1\n-> X25519 AAAA\n'],
    ['age', 'binary', undefined, '\n-----BEGIN AGE ENCRYPTED FILE-----\nAAAA\n'],
    ['git-crypt', 'binary', undefined, '\0GITCRYPT\0AAAA'],
  ])('finds %s in the format %s, holding %s', (tool, format, holds, text) => {
    const saved = [
      Buffer.from(text),
      Buffer.from(`\uFEFF${text.replaceAll('\n', '\r\n')}`),
      encodeText(text, 'utf-16le'),
    ];

    for (const bytes of saved) {
      const found = recogniseEncrypted(decodeLossy(bytes));
      expect([found?.tool, found?.format, found?.holds]).toEqual([tool, format, holds]);
    }
  });

  it.each([
    bundle('abcdef.0123456789abcdef'),
    `# token: ENC[AGE,data:AAAA]\n${bundle('a')}`,
    `machine: {}\ncluster:\n  inlineManifests:\n    - contents: |\n        sops:\n          mac: ${VALUE}\n---\nkind: Other\n`,
  ])('takes %j for a plain file', (text) => {
    expect(recogniseEncrypted(text)).toBeUndefined();
  });

  it('names the tool when a binary file is read as text', () => {
    expect(() => decodeText(Buffer.from('\0GITCRYPT\0\xff', 'latin1'))).toThrow('Run git-crypt unlock');
    expect(() => decodeText(Buffer.from('age-encryption.org/v1\n\xff', 'latin1'))).toThrow('is encrypted with age');
  });
});
