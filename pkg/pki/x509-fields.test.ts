import { Extension } from '@peculiar/x509';
import { describe, expect, it } from 'vitest';
import { anOddCertificate } from '../../test/builders/certificates.ts';
import { readX509 } from './x509-fields.ts';

const extension = (oid: string, hex: string) => new Extension(oid, false, Buffer.from(hex, 'hex'));

describe('parsing X.509 fields', () => {
  it('handles a certificate without extensions', async () => {
    const plain = { isCa: false, keyUsages: false, extendedKeyUsages: false, subjectKeyId: false } as const;
    const { certificate } = await anOddCertificate(plain);

    expect(readX509(certificate.der)).toMatchObject({
      extensions: [],
      basicConstraints: undefined,
      keyUsages: undefined,
      extendedKeyUsages: undefined,
      subjectKeyId: undefined,
      authorityKeyId: undefined,
    });
  });

  it('reads a path length of more than one octet', async () => {
    const { certificate } = await anOddCertificate({ pathLength: 258 });

    expect(readX509(certificate.der).basicConstraints).toEqual({ isCa: true, pathLength: 258 });
  });

  it('finds no authority key identifier if the extension has only a serial number', async () => {
    // SEQUENCE { [2] 5 }: authorityCertSerialNumber (RFC 5280, 4.2.1.1)
    const { certificate } = await anOddCertificate({ extra: [extension('2.5.29.35', '3003820105')] });

    expect(readX509(certificate.der).authorityKeyId).toBeUndefined();
  });

  it('refuses a duplicate extension, as Go does', async () => {
    const extra = [extension('1.2.3.4', '0500'), extension('1.2.3.4', '0500')];

    await expect(anOddCertificate({ extra })).rejects.toMatchObject({
      kind: 'invalid-certificate',
      message: 'line 1: not an X.509 certificate: extension 1.2.3.4 appears twice',
    });
  });
});
