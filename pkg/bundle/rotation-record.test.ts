import { inspect } from 'node:util';
import { beforeAll, describe, expect, it } from 'vitest';
import { aBundleDocument, aNewCa } from '../../test/builders/bundle.ts';
import type { CertificateAndKey } from '../pki/index.ts';
import type { BundleDocument } from './document.ts';
import type { BundleError } from './error.ts';
import { createRotationRecord, parseRotationRecord, recordStanding, writeRotationRecord } from './rotation-record.ts';

let document: BundleDocument;
let talos: CertificateAndKey;
let etcd: CertificateAndKey;
let text: string;

beforeAll(async () => {
  document = await aBundleDocument();
  [talos, etcd] = await Promise.all([aNewCa('talos'), aNewCa('etcd')]);
  text = writeRotationRecord(createRotationRecord(document.bundle, { etcd, talos }, { operation: 'uid-1' }));
});

const parse = (changed: string, bundle = document.bundle) => parseRotationRecord(changed, 'rotation.yaml', bundle);

function refusal(changed: string): { kind: string; message: string } {
  try {
    parse(changed);
  } catch (error) {
    const { kind, message } = error as BundleError;
    return { kind, message };
  }
  return { kind: 'none', message: 'accepted' };
}

describe('rotation.yaml', () => {
  it('lists the new CAs in a fixed order, each with the fingerprint of the CA that it replaces', () => {
    const keys = text
      .split('\n')
      .filter((line) => /^[a-z]/.test(line))
      .map((line) => line.replace(/:.*/, ''));

    expect(keys).toEqual(['version', 'operation', 'checksum', 'talos', 'etcd']);
    expect(text).toContain(`    replaces: ${document.bundle.etcd.certificate.fingerprint}\n`);
  });

  it('is unchanged, byte for byte, after being parsed and serialized', () => {
    const record = parse(text);

    expect(record.operation).toBe('uid-1');
    expect(Object.keys(record.targets)).toEqual(['talos', 'etcd']);
    expect(record.targets.talos?.certificate.fingerprint).toBe(talos.certificate.fingerprint);
    expect(record.targets.etcd?.key.equals(etcd.key)).toBe(true);
    expect(record.targets.kubernetes).toBeUndefined();
    expect(writeRotationRecord(record)).toBe(text);
  });

  it('stores the kubernetes-aggregator CA under the YAML key "aggregator"', async () => {
    const aggregator = await aNewCa('kubernetes-aggregator');

    const written = writeRotationRecord(createRotationRecord(document.bundle, { 'kubernetes-aggregator': aggregator }));

    expect(written).toMatch(/^aggregator:\n {4}crt: /m);
    expect(parse(written).targets['kubernetes-aggregator']?.certificate.fingerprint).toBe(
      aggregator.certificate.fingerprint,
    );
  });

  it('still parses after a comment is added and the line endings become CRLF', () => {
    expect(parse(`# note\n${text.replaceAll('\n', '\r\n')}`).targets.etcd?.certificate.fingerprint).toBe(
      etcd.certificate.fingerprint,
    );
  });

  it('reports each target as "pending" while the bundle has the old CA, and "replaced" once it has the new', () => {
    const record = parse(text);
    const replaced = document.replace(record.targets);

    expect(recordStanding(record, document.bundle)).toEqual({ talos: 'pending', etcd: 'pending' });
    expect(recordStanding(parse(text, replaced.bundle), replaced.bundle)).toEqual({
      talos: 'replaced',
      etcd: 'replaced',
    });
  });

  it('reveals no key when the parsed record is inspected or serialized', () => {
    const printed = inspect(parse(text), { depth: null, showHidden: true }) + JSON.stringify(parse(text));

    expect(printed).not.toContain('PRIVATE KEY');
    expect(printed).not.toContain(talos.key.expose().split('\n')[1]);
  });
});

describe('rotation.yaml is refused', () => {
  it.each([
    [
      'when a newer Ichor wrote it',
      (t: string) => t.replace('version: 1', 'version: 2'),
      'newer-version',
      'rotation.yaml:3: version: is 2: written by a newer Ichor; this one reads up to 1. Upgrade Ichor to continue',
    ],
    [
      'with a non-numeric version',
      (t: string) => t.replace('version: 1', 'version: one'),
      'malformed',
      'rotation.yaml:3: version: is not a valid version; expected 1',
    ],
    [
      'without a version',
      (t: string) => t.replace('version: 1\n', ''),
      'missing',
      'rotation.yaml:1: version: is missing; this is not a rotation record, or it is damaged',
    ],
    [
      'with an unknown top-level field',
      (t: string) => `${t}frontproxy:\n    crt: x\n`,
      'malformed',
      'rotation.yaml:14: frontproxy: is an unknown field; expected version, operation, checksum, talos, kubernetes, etcd, aggregator',
    ],
    [
      'with an unknown field in an entry',
      (t: string) => `${t}    note: x\n`,
      'malformed',
      'rotation.yaml:14: etcd.note: is an unknown field; expected crt, key, replaces, acceptedBy',
    ],
    [
      'when a CA has no private key',
      (t: string) => t.replace(/etcd:\n(.*\n).*\n/, 'etcd:\n$1'),
      'missing',
      'rotation.yaml:11: etcd.key: is missing or empty: the record is damaged. Restore it from a backup',
    ],
    [
      'with an empty entry',
      (t: string) => t.replace(/etcd:\n(.*\n){3}/, 'etcd:\n'),
      'malformed',
      'rotation.yaml:10: etcd: is not a mapping',
    ],
    [
      'with no target',
      (t: string) => t.replace(/talos:\n[\s\S]*/, ''),
      'missing',
      'rotation.yaml:1: has no targets; expected one of talos, kubernetes, etcd, aggregator',
    ],
    [
      'when an entry was cut off',
      (t: string) => t.replace(/etcd:\n[\s\S]*/, ''),
      'mismatch',
      'rotation.yaml:5: checksum: does not match the entries: the record was changed or truncated after it was written. Restore it from a backup',
    ],
    [
      'when the operation UID was edited',
      (t: string) => t.replace('uid-1', 'uid-2'),
      'mismatch',
      'rotation.yaml:5: checksum: does not match the entries: the record was changed or truncated after it was written. Restore it from a backup',
    ],
    [
      'with invalid base64',
      (t: string) => t.replace(/(etcd:\n {4}crt: ).*/, '$1a%b'),
      'malformed',
      'rotation.yaml:11: etcd.crt: is not base64',
    ],
    [
      'with an invalid fingerprint',
      (t: string) => t.replace(/(etcd:\n.*\n.*\n {4}replaces: ).*/, '$1abc'),
      'malformed',
      'rotation.yaml:13: etcd.replaces: is not a fingerprint; expected 64 hexadecimal digits',
    ],
    ['when it is empty', () => '', 'missing', 'rotation.yaml: is empty'],
  ])('%s', (_what, change, kind, message) => {
    expect(refusal(change(text))).toEqual({ kind, message });
  });

  it('when a certificate does not match its key', async () => {
    const stranger = await aNewCa('etcd');
    const changed = text.replace(
      /(etcd:\n {4}crt: ).*/,
      `$1${Buffer.from(stranger.certificate.pem).toString('base64')}`,
    );

    expect(refusal(changed)).toEqual({
      kind: 'mismatch',
      message: `rotation.yaml:12: etcd.key: the key does not match the certificate ${stranger.certificate.fingerprint} (O=etcd)`,
    });
  });

  it('when the new CA is the old one', () => {
    const { bundle } = document;

    expect(() => createRotationRecord(bundle, { etcd: bundle.etcd })).toThrow(
      `rotation.yaml: etcd: the new etcd CA ${bundle.etcd.certificate.fingerprint} equals the one that it replaces`,
    );
  });

  it('when a new CA shares its private key with another CA, whether new or already in the bundle', () => {
    expect(() => createRotationRecord(document.bundle, { etcd, kubernetes: etcd })).toThrow(
      'rotation.yaml: etcd: the new etcd CA has the same key as the new kubernetes CA',
    );
    expect(() => createRotationRecord(document.bundle, { etcd: document.bundle.kubernetes })).toThrow(
      'rotation.yaml: etcd: the new etcd CA has the same key as the kubernetes CA of the bundle',
    );
  });

  it('when it is created without targets', () => {
    expect(() => createRotationRecord(document.bundle, {})).toThrow('rotation.yaml: has no targets');
  });

  it('when the bundle has neither the old nor the new CA of a target', async () => {
    const elsewhere = document.replace({ etcd: await aNewCa('etcd') }).bundle;

    expect(() => parse(text, elsewhere)).toThrow(
      `rotation.yaml:11: etcd.crt: replaces the etcd CA ${document.bundle.etcd.certificate.fingerprint} by ${etcd.certificate.fingerprint}, ` +
        `but the bundle holds ${elsewhere.etcd.certificate.fingerprint}: record and bundle belong to different rotations`,
    );
  });
});
