import 'reflect-metadata';
import { webcrypto } from 'node:crypto';
import { Pkcs10CertificateRequestGenerator, SubjectAlternativeNameExtension } from '@peculiar/x509';

/** An Ed25519 key pair in WebCrypto's form. */
export async function aKeyPair(): Promise<webcrypto.CryptoKeyPair> {
  // The declared return type is a key or a key pair. For Ed25519 it is always a pair.
  const keys: unknown = await webcrypto.subtle.generateKey({ name: 'Ed25519' }, true, ['sign', 'verify']);
  return keys as webcrypto.CryptoKeyPair;
}

/** A worker's CSR in PEM, which requests an organization that a worker must not get. */
export async function aSigningRequest(keys?: webcrypto.CryptoKeyPair): Promise<string> {
  const request = await Pkcs10CertificateRequestGenerator.create({
    name: 'O=os:admin, CN=worker-1',
    keys: keys ?? (await aKeyPair()),
    signingAlgorithm: { name: 'Ed25519' },
    extensions: [
      new SubjectAlternativeNameExtension([
        { type: 'dns', value: 'worker-1' },
        { type: 'ip', value: '10.0.0.7' },
      ]),
    ],
  });
  return request.toString('pem');
}
