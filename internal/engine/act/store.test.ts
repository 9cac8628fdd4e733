import { expect, it } from 'vitest';
import { KEY_TYPES, keyLabel, lintRotation } from '../../../pkg/pki/index.ts';
import { aCa, anOddCertificate, MADE_AT } from '../../../test/builders/certificates.ts';
import { newCa } from './store.ts';

it('a new CA reuses the subject of the old CA, unless the old CA has no subject key identifier', async () => {
  const old = await anOddCertificate({ subject: 'O=etcd', subjectKeyId: false });

  const next = await newCa('etcd', MADE_AT, old);

  expect(lintRotation([{ target: 'etcd', old, new: next }], { now: MADE_AT })).toEqual([]);
  expect((await newCa('etcd', MADE_AT, await aCa('etcd'))).certificate.subject).toBe('O=etcd');
});

it.each([
  ['ed25519', false, 'ed25519'],
  ['ecdsa-p256', false, 'ecdsa-p256'],
  ['ed25519', true, 'ecdsa-p384'],
  ['ecdsa-p256', true, 'ecdsa-p384'],
  ['ecdsa-p521', true, 'ecdsa-p521'],
  ['rsa-2048', true, 'rsa-2048'],
  ['ml-dsa-44', true, 'ml-dsa-44'],
])('an %s CA, where stronger keys are %s, is followed by an %s CA', async (algorithm, isStronger, expected) => {
  const next = await newCa('talos', MADE_AT, await aCa('talos', { algorithm }), isStronger);

  expect([next.certificate.algorithm, keyLabel(next.key)]).toEqual([expected, KEY_TYPES[expected].pem.label]);
});
