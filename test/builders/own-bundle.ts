import { randomBytes } from 'node:crypto';
import { newBundle } from '../../internal/lab/blueprint.ts';
import { bundleFromParts, type SecretsBundle } from '../../pkg/bundle/index.ts';
import type { CertificateAndKey } from '../../pkg/pki/index.ts';
import { anIntermediate, anOddCertificate, oddKeys } from './certificates.ts';

/** Generates a bundle of nine new secrets. */
export async function aNewBundle(now = Date.now()): Promise<SecretsBundle> {
  return (await newBundle(now)).bundle;
}

/** The text of a bundle, as talosctl writes it. */
export function bundleText(bundle: SecretsBundle): string {
  return Buffer.from(bundleFromParts(bundle, { path: 'bundle' }).expose()).toString('utf8');
}

function aYearFrom(now: number) {
  return { notBefore: now - 3_600_000, notAfter: now + 365 * 86_400_000 };
}

/** An RSA root as OpenSSL makes it: SHA-256, no extended key usage, and a PKCS #8 key. */
export async function anRsaRoot(name: string, now = Date.now()): Promise<CertificateAndKey> {
  const algorithm = { name: 'RSASSA-PKCS1-v1_5', hash: 'SHA-256' };
  return anOddCertificate({
    subject: `O=Example, CN=${name}`,
    keys: await oddKeys({ ...algorithm, modulusLength: 2_048, publicExponent: Uint8Array.of(1, 0, 1) }),
    signingAlgorithm: algorithm,
    extendedKeyUsages: false,
    subjectKeyId: randomBytes(20).toString('hex'),
    ...aYearFrom(now),
  });
}

/** The bundle with intermediates as its Talos, Kubernetes and etcd CAs. */
export async function withIntermediates(bundle: SecretsBundle, now = Date.now()): Promise<SecretsBundle> {
  const ca = (name: string) => anIntermediate(name, aYearFrom(now));
  return { ...bundle, talos: await ca('talos'), kubernetes: await ca('kubernetes'), etcd: await ca('etcd') };
}
