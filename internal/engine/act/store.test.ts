import { expect, it } from 'vitest';
import { keyLabel, lintRotation } from '../../../pkg/pki/index.ts';
import { aCa, anOddCertificate, MADE_AT } from '../../../test/builders/certificates.ts';
import { newCa } from './store.ts';

it('a new CA reuses the subject of the old CA, unless the old CA has no subject key identifier', async () => {
  const old = await anOddCertificate({ subject: 'O=etcd', subjectKeyId: false });

  const next = await newCa('etcd', MADE_AT, old);

  expect(lintRotation([{ target: 'etcd', old, new: next }], { now: MADE_AT })).toEqual([]);
  expect((await newCa('etcd', MADE_AT, await aCa('etcd'))).certificate.subject).toBe('O=etcd');
});

it.each([
  ['ml-dsa-44', 'ML-DSA-44 PRIVATE KEY', 'ML-DSA-44 PRIVATE KEY'],
  ['ml-dsa-87', 'PRIVATE KEY', 'PRIVATE KEY'],
  ['ecdsa-p384', 'PRIVATE KEY', 'EC PRIVATE KEY'],
])('the successor of an %s key under %s has that type and the label %s', async (algorithm, label, expected) => {
  const next = await newCa('talos', MADE_AT, await aCa('talos', { algorithm, keyLabel: label }));

  expect([next.certificate.algorithm, keyLabel(next.key)]).toEqual([algorithm, expected]);
});
