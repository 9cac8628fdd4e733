import forge from 'node-forge';
import { beforeAll, describe, expect, it } from 'vitest';
import { aCa, aLeaf, anOddCertificate, oddKeys } from '../../test/builders/certificates.ts';
import type { CertificateAndKey } from './certificate.ts';
import { keyObjectOf, parsePrivateKey } from './private-key.ts';
import { confirmRsa } from './rsa-second-reader.ts';

const rsaKeys = () =>
  oddKeys({
    name: 'RSASSA-PKCS1-v1_5',
    modulusLength: 2048,
    hash: 'SHA-256',
    publicExponent: new Uint8Array([1, 0, 1]),
  });
const signingAlgorithm = { name: 'RSASSA-PKCS1-v1_5' };

describe('cross-checking RSA material with node-forge', () => {
  let ca: CertificateAndKey;
  beforeAll(async () => {
    ca = await aCa('etcd', { algorithm: 'rsa-2048' });
  });

  it('accepts valid keys and certificates from Ichor and from other tools', async () => {
    const odd = await anOddCertificate({ keys: await rsaKeys(), signingAlgorithm });

    await expect(confirmRsa(ca)).resolves.toBeUndefined();
    await expect(confirmRsa({ key: ca.key })).resolves.toBeUndefined();
    await expect(confirmRsa(odd)).resolves.toBeUndefined();
  });

  it('refuses a certificate that another key signed', async () => {
    const odd = await anOddCertificate({ keys: await rsaKeys(), signer: await rsaKeys(), signingAlgorithm });

    await expect(confirmRsa(odd, 'own-ca')).rejects.toMatchObject({
      kind: 'invalid-certificate',
      message: 'own-ca: a second parser cannot verify the self-signature of this RSA certificate',
    });
  });

  it('refuses a key with inconsistent parameters, whose signatures cannot be verified', async () => {
    const whole = keyObjectOf(ca.key);
    const read = forge.pki.privateKeyFromPem(whole.export({ type: 'pkcs1', format: 'pem' }).toString());
    // OpenSSL loads this key without complaint, and its public key matches the certificate.
    const broken = { ...read, dP: read.dP.add(new forge.jsbn.BigInteger('2', 10)) } as forge.pki.rsa.PrivateKey;
    const key = parsePrivateKey(forge.pki.privateKeyToPem(broken).replaceAll('\r', ''));

    await expect(confirmRsa({ key }, 'own-ca')).rejects.toMatchObject({
      name: 'PkiError',
      kind: 'invalid-key',
      message: 'own-ca: the RSA key does not verify its own signature',
    });
  });

  it('skips keys that are not RSA', async () => {
    const ed25519 = await aCa('talos');

    await expect(confirmRsa(await aLeaf(ed25519))).resolves.toBeUndefined();
  });
});
