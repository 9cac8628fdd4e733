// Go 1.27 does not list ML-DSA among the signatures that it takes on a certificate, although it verifies them. OpenSSL
// obeys that list, for the leaf alone, and so sends no client certificate that an ML-DSA CA has signed.
import { X509Certificate } from 'node:crypto';
import type { Certificate, CertificateAndKey } from './certificate.ts';
import { PkiError } from './errors.ts';
import { KEY_ALGORITHMS, KEY_TYPES } from './key-types.ts';
import { issueLeaf, ownTalosProfile } from './leaf.ts';
import { fieldsOf } from './lint.ts';
import { isMlDsa } from './ml-dsa.ts';
import { keyFits } from './private-key.ts';
import { verifyChain } from './verify.ts';

/** Whether Node.js cannot present this client certificate to Talos. */
export function isWithheld(certificate: Certificate): boolean {
  const { signatureAlgorithm } = fieldsOf(certificate);
  return KEY_ALGORITHMS.filter(isMlDsa).some((algorithm) => signatureAlgorithm in KEY_TYPES[algorithm].signatures);
}

/**
 * The credentials of a talosconfig, if Node.js can present them. Otherwise verifies them against `cas`, and returns an
 * identity of Ichor's own with the same roles, from the CA that signed them.
 *
 * @throws {PkiError} `refused` if a node that accepts `cas` would refuse the credentials.
 */
export async function presentable(
  credentials: CertificateAndKey,
  cas: readonly CertificateAndKey[],
  now: number,
): Promise<CertificateAndKey> {
  const { certificate, key } = credentials;
  if (!isWithheld(certificate)) return credentials;
  const roots = cas.map((ca) => ca.certificate);
  const verified = verifyChain(certificate, roots, { now, usage: 'client' });
  if (!verified.ok) throw new PkiError('refused', `the talosconfig's ${verified.message}`);
  const signer = cas[roots.indexOf(verified.root)];
  if (signer === undefined || !keyFits(certificate, key))
    throw new PkiError('refused', "the talosconfig's key does not belong to its certificate");
  const roles = [new X509Certificate(certificate.der).toLegacyObject().subject.O ?? []].flat();
  return issueLeaf(signer, ownTalosProfile({ now, roles }));
}
