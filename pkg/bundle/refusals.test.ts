import { generateKeyPairSync } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { aNewCa, bundleFixture } from '../../test/builders/bundle.ts';
import { signCertificate } from '../pki/sign.ts';
import { openBundle } from './document.ts';
import type { BundleError } from './error.ts';

const fixture = () => bundleFixture('secrets-v1.14.txt').toString();
const base64 = (text: string) => Buffer.from(text).toString('base64');

/** The kind and message of the error from opening `text`. */
async function refusal(text: string | Uint8Array): Promise<{ kind: string; message: string }> {
  const bytes = typeof text === 'string' ? new TextEncoder().encode(text) : text;
  const error = await openBundle(bytes, { path: 'secrets.yaml' }).then(
    () => new Error('opened'),
    (cause: BundleError) => cause,
  );
  return { kind: 'kind' in error ? error.kind : 'none', message: error.message };
}

describe('opening an invalid bundle', () => {
  it.each([
    ['an empty file', () => '', 'missing', 'secrets.yaml: is empty. Restore it from a backup'],
    ['a file of comments', () => '# nothing\n', 'malformed', 'secrets.yaml:1: is not a mapping of fields to values'],
    ['a list', () => '- a\n', 'malformed', 'secrets.yaml:1: is not a mapping of fields to values'],
    [
      'bytes that are not UTF-8',
      () => Uint8Array.of(0x63, 0xff, 0xfe, 0x00),
      'malformed',
      'secrets.yaml: is not UTF-8, or UTF-16 with a byte order mark. Save it as UTF-8',
    ],
    [
      'a missing CA',
      () => fixture().replace(/ {4}os:\n.*\n.*\n/, ''),
      'missing',
      'secrets.yaml:10: certs.os.crt: is missing or empty. Restore the file from a backup',
    ],
    [
      'a truncated file',
      () => fixture().slice(0, 3000),
      'missing',
      'secrets.yaml:10: certs.os.crt: is missing or empty. Restore the file from a backup',
    ],
    [
      'an empty value',
      () => fixture().replace(/ {4}token: .*/, '    token:'),
      'missing',
      'secrets.yaml:8: trustdinfo.token: is missing or empty. Restore the file from a backup',
    ],
    [
      'a null value',
      () => fixture().replace(/ {4}token: .*/, '    token: null'),
      'missing',
      'secrets.yaml:8: trustdinfo.token: is missing or empty. Restore the file from a backup',
    ],
    [
      'a short encryption key',
      () => fixture().replace(/secretboxencryptionsecret: .*/, 'secretboxencryptionsecret: AAAA'),
      'malformed',
      'secrets.yaml:6: secrets.secretboxencryptionsecret: decodes to 3 bytes; expected 32',
    ],
    [
      'a key that is not base64',
      () => fixture().replace(/( {4}os:\n.*\n {8}key: ).*/, '$1a%b'),
      'malformed',
      'secrets.yaml:23: certs.os.key: is not base64',
    ],
    [
      'PEM where base64 belongs',
      () => fixture().replace(/( {4}os:\n.*\n {8}key: ).*/, '$1"-----BEGIN ED25519 PRIVATE KEY-----"'),
      'malformed',
      'secrets.yaml:23: certs.os.key: is raw PEM; expected base64-encoded PEM',
    ],
    [
      'a masked key',
      () => fixture().replace(/( {4}os:\n.*\n {8}key: ).*/, "$1'******'"),
      'redacted',
      'secrets.yaml:23: certs.os.key: is masked (******), so nothing can be signed with this file; use the original',
    ],
    [
      'a masked key without quotes',
      () => fixture().replace(/( {4}os:\n.*\n {8}key: ).*/, '$1******'),
      'redacted',
      'secrets.yaml:23: is masked (******), so nothing can be signed with this file; use the original',
    ],
    [
      'a masked key in base64',
      () => fixture().replace(/( {4}os:\n.*\n {8}key: ).*/, `$1${base64('******')}`),
      'redacted',
      'secrets.yaml:23: certs.os.key: is masked (******), so nothing can be signed with this file; use the original',
    ],
    [
      'a vals reference',
      () => fixture().replace(/ {4}token: .*/, '    token: ref+op://home/talos/token'),
      'redacted',
      'secrets.yaml:8: trustdinfo.token: is a template reference, not a value. Render the template and pipe it to ichor cluster import with --secrets -',
    ],
    [
      'a duplicate key',
      () => fixture().replace('trustdinfo:', 'cluster:\n    id: x\ntrustdinfo:'),
      'malformed',
      'secrets.yaml:7: is not valid YAML (duplicate key)',
    ],
    [
      'a second document',
      () => `${fixture()}---\na: b\n`,
      'malformed',
      'secrets.yaml:24: has an unexpected second YAML document',
    ],
    [
      'an anchor',
      () => fixture().replace('    etcd:', '    etcd: &x'),
      'unsupported',
      'secrets.yaml:11: YAML anchors and aliases are not supported in this file; write the plain value',
    ],
    [
      'a tag',
      () => fixture().replace('token: rlp', 'token: !!str rlp'),
      'unsupported',
      'secrets.yaml:8: YAML tags are not supported in this file; write the plain value',
    ],
    [
      'a list instead of a string',
      () => fixture().replace(/ {4}token: .*/, '    token: [a]'),
      'malformed',
      'secrets.yaml:8: trustdinfo.token: is a list or a mapping; expected a string',
    ],
    [
      'a machine configuration',
      () => 'version: v1alpha1\nmachine:\n  type: controlplane\ncluster:\n  id: x\n',
      'malformed',
      'secrets.yaml:1: is a machine configuration; expected the output of talosctl gen secrets, or Terraform machine_secrets. Use ichor cluster import to extract the bundle',
    ],
    [
      'a talosconfig',
      () => 'context: a\ncontexts: {}\n',
      'malformed',
      'secrets.yaml:1: is a talosconfig; expected the output of talosctl gen secrets, or Terraform machine_secrets',
    ],
  ])('reports the location and the cause for %s', async (_what, make, kind, message) => {
    const found = await refusal(make());

    expect(found.kind).toBe(kind);
    expect(found.message.slice(0, message.length)).toBe(message);
  });

  it('refuses a key that belongs to another certificate', async () => {
    const stranger = await aNewCa('talos');
    const text = fixture().replace(/( {4}os:\n.*\n {8}key: ).*/, `$1${base64(stranger.key.expose())}`);

    const { kind, message } = await refusal(text);

    expect(kind).toBe('mismatch');
    expect(message).toMatch(
      /^secrets\.yaml:23: certs\.os\.key: the key does not match the certificate [0-9a-f]{64} \(O=talos\)$/,
    );
  });

  it('refuses two certificates in one field, as in a bundle extracted in mid-rotation', async () => {
    const stranger = await aNewCa('etcd');
    const old = /etcd:\n {8}crt: (.*)/.exec(fixture())?.[1] ?? '';
    const both = base64(Buffer.from(old, 'base64').toString() + stranger.certificate.pem);

    const { message } = await refusal(fixture().replace(old, both));

    expect(message).toContain('secrets.yaml:11: certs.etcd.crt: expected exactly one certificate, found 2. Keep only');
  });

  it('refuses a SOPS file unless the caller allows sops to run', async () => {
    const text =
      'cluster:\n    id: ENC[AES256_GCM,data:abc=,iv:def=,tag:ghi=,type:str]\nsops:\n    mac: ENC[AES256_GCM,data:x,iv:y,tag:z,type:str]\n    version: 3.9.0\n';

    const { kind, message } = await refusal(text);

    expect(kind).toBe('encrypted');
    expect(message).toBe('secrets.yaml: is encrypted with SOPS, which is supported only in a cluster directory');
  });

  it('refuses 100,000 levels of nesting quickly and without a stack overflow', async () => {
    const start = process.cpuUsage();

    const { kind } = await refusal('['.repeat(100_000));
    const mappings = await refusal(Array.from({ length: 3000 }, (_, depth) => `${' '.repeat(depth)}a:\n`).join(''));

    expect(kind).toBe('malformed');
    expect(mappings.kind).toBe('malformed');
    // Measure CPU time, so that other load on the host does not affect the result.
    const { user, system } = process.cpuUsage(start);
    expect(user + system).toBeLessThan(5_000_000);
  });

  it('does not quote the secret on the malformed line', async () => {
    const key = /os:\n.*\n {8}key: (.*)/.exec(fixture())?.[1] ?? '';

    for (const damage of [`${key}:  x`, `"${key}`, key.slice(0, -7), `${key}%`]) {
      const { message } = await refusal(fixture().replace(key, damage));

      expect(message).not.toContain(key.slice(0, 12));
      expect(message).toMatch(/^secrets\.yaml:2[34]: /);
    }
  });
});

it('refuses a CA whose key type Ichor cannot use, and names that type', async () => {
  const subject = generateKeyPairSync('ed448').privateKey;
  const issuer = generateKeyPairSync('ed25519').privateKey;
  const template = { subject: { o: ['talos'] }, issuer: { o: ['talos'] }, serial: Uint8Array.of(1), isCa: true };
  const { pem } = await signCertificate(
    { ...template, notBefore: 0, notAfter: 1_000, keyUsages: ['keyCertSign'], extendedKeyUsages: ['server'] },
    { subject, issuer, digest: 'SHA-256' },
  );
  const key = subject.export({ type: 'pkcs8', format: 'pem' }).toString();

  const found = await refusal(
    fixture().replace(/( {4}os:\n +crt: ).*(\n +key: ).*/, `$1${base64(pem)}$2${base64(key)}`),
  );

  expect(found).toEqual({ kind: 'unsupported', message: expect.stringMatching(/certs.os.crt: .* type ed448,/) });
});

describe('a bundle without an encryption key', () => {
  it('opens, because Talos requires one only from 1.14', async () => {
    expect(await refusal(fixture().replace(/ {4}secretbox.*\n/, ''))).toEqual({ kind: 'none', message: 'opened' });
  });
});

it.each([
  ['a short cluster secret', fixture().replace(/ {4}secret: .*/, '    secret: AAAA')],
  ['a bootstrap token that Kubernetes would not take', fixture().replace('9dpklt.', '9DPKLT.')],
])('a bundle with %s opens, because Talos validates neither', async (_what, text) => {
  expect(await refusal(text)).toEqual({ kind: 'none', message: 'opened' });
});
