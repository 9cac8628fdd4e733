import { type Certificate, sha256 } from './certificate.ts';
import { PkiError } from './errors.ts';
import { keyAlgorithm, keyFingerprint, keyObjectOf } from './private-key.ts';
import type { PrivateKeyPem } from './secret.ts';

/** The key and certificate to cross-check with node-forge. */
export interface RsaMaterial {
  readonly key: PrivateKeyPem;
  readonly certificate?: Certificate;
}

/**
 * Cross-checks RSA material with node-forge, whose arithmetic and encoding are independent of OpenSSL's. Both must
 * derive the same public key, the key must verify its own signature, and a self-signed certificate must verify. Other
 * algorithms are skipped, because node-forge does not support them.
 *
 * @throws {PkiError} `invalid-key` if the two libraries disagree.
 */
export async function confirmRsa({ key, certificate }: RsaMaterial, where?: string): Promise<void> {
  if (!keyAlgorithm(key).startsWith('rsa-')) return;
  const { default: forge } = await import('node-forge');
  const pkcs1 = keyObjectOf(key).export({ type: 'pkcs1', format: 'pem' }).toString();
  const second = forge.pki.privateKeyFromPem(pkcs1);
  const publicKey = forge.pki.setRsaPublicKey(second.n, second.e);
  const info = Buffer.from(forge.asn1.toDer(forge.pki.publicKeyToAsn1(publicKey)).getBytes(), 'binary');
  if (sha256(info) !== keyFingerprint(key)) {
    throw new PkiError('invalid-key', 'two independent parsers derive different public keys from this RSA key', {
      where,
    });
  }
  const digest = forge.md.sha512.create().update('ichor');
  if (!verifies(() => publicKey.verify(digest.digest().getBytes(), second.sign(digest)))) {
    throw new PkiError('invalid-key', 'the RSA key does not verify its own signature', { where });
  }
  if (certificate !== undefined) confirmCertificate(forge, certificate, where);
}

function confirmCertificate(forge: typeof import('node-forge'), certificate: Certificate, where: string | undefined) {
  const isSelfSigned = () => {
    const read = forge.pki.certificateFromPem(certificate.pem);
    return read.verify(read);
  };
  if (verifies(isSelfSigned)) return;
  const message = 'a second parser cannot verify the self-signature of this RSA certificate';
  throw new PkiError('invalid-certificate', message, { where });
}

/** Treats an exception as a failed verification, because node-forge throws on invalid signature padding. */
function verifies(check: () => boolean): boolean {
  try {
    return check();
  } catch {
    return false;
  }
}
