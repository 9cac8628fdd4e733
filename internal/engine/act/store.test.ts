import { expect, it } from 'vitest';
import { lintRotation } from '../../../pkg/pki/index.ts';
import { aCa, anOddCertificate, MADE_AT } from '../../../test/builders/certificates.ts';
import { newCa } from './store.ts';

it('a new CA reuses the subject of the old CA, unless the old CA has no subject key identifier', async () => {
  const old = await anOddCertificate({ subject: 'O=etcd', subjectKeyId: false });

  const next = await newCa('etcd', MADE_AT, old);

  expect(lintRotation([{ target: 'etcd', old, new: next }], { now: MADE_AT })).toEqual([]);
  expect((await newCa('etcd', MADE_AT, await aCa('etcd'))).certificate.subject).toBe('O=etcd');
});
