import { generateKeyPairSync } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { aCa } from '../../test/builders/certificates.ts';
import { BROKEN_CAS, ODD_CAS, ORDINARY_CAS } from '../../test/builders/odd-cas.ts';
import { aNewBundle } from '../../test/builders/own-bundle.ts';
import { aRawCa, ecKey, hex, oid, rsaKey, sequence } from '../../test/builders/raw-ca.ts';
import { whyCaIsRefused, whyServiceAccountKeyIsRefused } from '../../test/support/foreign-keys.ts';
import { certificateFault, keyFault, lintRotation, parseCertificate, parsePrivateKey } from '../pki/index.ts';
import { bundleFromParts, createRotationRecord, parseRotationRecord, writeRotationRecord } from './index.ts';
import { unreadableInGo } from './readable.ts';

describe('a CA to rotate to', () => {
  it.each(Object.entries(ORDINARY_CAS))('is accepted with %s', (_name, ca) => {
    expect(whyCaIsRefused(ca)).toBeUndefined();
  });

  it.each(Object.entries(BROKEN_CAS))('is refused with %s, by its field and the cause', (_name, [ca, expected]) => {
    const found = whyCaIsRefused(ca);

    expect(found).toMatch(expected);
    expect(found).toContain('certs.os.');
    expect(found).not.toContain(ca.key.split('\n').at(-4));
  });

  it.each(['version 1', 'version 2', 'RSA 1024', 'P-224', 'a malformed extension that Go skips'])(
    'is refused with %s, although a cluster may have it',
    (name) => {
      expect(whyCaIsRefused(ODD_CAS[name] ?? aRawCa())).toMatch(/^certs.os.crt: /);
    },
  );

  it('may be ML-DSA, but without parameters', async () => {
    const { certificate, key } = await aCa('talos', { algorithm: 'ml-dsa-65' });
    const algorithm = sequence(oid('2.16.840.1.101.3.4.3.18'), hex('0500'));
    const { crt } = aRawCa({ key: generateKeyPairSync('ml-dsa-65').privateKey, algorithm });

    expect([certificateFault(certificate), keyFault(key)]).toEqual([undefined, undefined]);
    expect(certificateFault(parseCertificate(crt))).toMatch(/parameters in its signature algorithm/);
  });
});

it.each([
  ['explicit curve parameters', ecKey('P-256', 'explicit'), /explicit curve parameters/],
  ['1024 bits', rsaKey(1024), /must have 2048, 3072 or 4096 bits/],
])('a service-account key to rotate to is refused with %s', (_name, key, expected) => {
  const found = whyServiceAccountKeyIsRefused(key.export({ type: 'pkcs8', format: 'pem' }).toString());

  expect(found).toMatch(/^certs.k8sserviceaccount.key: /);
  expect(found).toMatch(expected);
});

describe('a CA that Go cannot read', async () => {
  const { crt, key } = aRawCa({ key: ecKey('P-256', 'explicit') });
  const ca = { certificate: parseCertificate(crt), key: parsePrivateKey(key) };
  const current = await aNewBundle();

  it.each([
    ['talos', 'talos', 'os'],
    ['kubernetes', 'kubernetes', 'k8s'],
    ['etcd', 'etcd', 'etcd'],
    ['kubernetes-aggregator', 'aggregator', 'k8saggregator'],
  ] as const)('is found as the %s CA', (target, part, name) => {
    const fields = unreadableInGo({ ...current, [part]: ca }, target).map(({ field }) => field);

    expect(fields).toEqual([`certs.${name}.crt`, `certs.${name}.key`]);
  });

  it('does not stop a rotation that has already stored it', () => {
    const record = writeRotationRecord(createRotationRecord(current, { etcd: ca }));

    expect(parseRotationRecord(record, 'rotation.yaml', current).targets.etcd?.certificate).toEqual(ca.certificate);
    expect(bundleFromParts({ ...current, etcd: ca }, { path: 'source' }).bundle.etcd.certificate.pem).toBe(crt);
    expect(lintRotation([{ target: 'etcd', old: current.etcd, new: ca }], { now: Date.now() })).toEqual([]);
  });
});
