import { randomBytes } from 'node:crypto';
import type { Certificate, CertificateAndKey } from './certificate.ts';
import { PkiError } from './errors.ts';
import { isKeyAlgorithm, type KeyAlgorithm } from './key-types.ts';
import { fieldsOf } from './lint.ts';
import { generatePrivateKey, writePrivateKey } from './private-key.ts';
import { confirmRsa } from './rsa-second-reader.ts';
import { type NameParts, signCertificate } from './sign.ts';

/** The certificate authorities of a Talos cluster. */
export type CaTarget = 'talos' | 'kubernetes' | 'etcd' | 'kubernetes-aggregator';

/** Options for creating a CA. All but `now` default to the values that Talos uses. */
export interface CreateCaOptions {
  /** Milliseconds since the epoch. */
  readonly now: number;
  /** 87,600 hours (ten years) unless given. */
  readonly validityMs?: number;
  /** Ed25519 for Talos, ECDSA P-256 for the others unless given. */
  readonly algorithm?: KeyAlgorithm;
  /** The PEM label of the key. Talos's own for the algorithm unless given. */
  readonly keyLabel?: string | undefined;
  /**
   * How long before `now` the validity starts. The default is 0, as in Talos. With a few minutes, nodes whose clock is
   * slightly behind accept the CA immediately.
   */
  readonly backdateMs?: number;
  /** A common name to add to the subject that Talos gives this CA. */
  readonly commonName?: string | undefined;
  /** The source of the serial number and subject key identifier. Defaults to the system's random generator. */
  readonly random?: (bytes: number) => Uint8Array;
}

const HOUR_MS = 3_600_000;

/** The subject and algorithm that Talos 1.9 to 1.14 uses for each CA. The aggregator's subject is empty. */
const PROFILES: Readonly<Record<CaTarget, { readonly subject: NameParts; readonly algorithm: KeyAlgorithm }>> = {
  talos: { subject: { o: ['talos'] }, algorithm: 'ed25519' },
  kubernetes: { subject: { o: ['kubernetes'] }, algorithm: 'ecdsa-p256' },
  etcd: { subject: { o: ['etcd'] }, algorithm: 'ecdsa-p256' },
  'kubernetes-aggregator': { subject: {}, algorithm: 'ecdsa-p256' },
};

/**
 * Creates a self-signed CA in the profile of `talosctl gen secrets`: a subject of
 * one organization (none for the aggregator), a random serial number below 2^128,
 * a *random* subject key identifier of 20 octets and no authority key identifier,
 * digitalSignature and keyCertSign, server and client authentication.
 */
export async function createCa(target: CaTarget, options: CreateCaOptions): Promise<CertificateAndKey> {
  const { now, validityMs = 87_600 * HOUR_MS, backdateMs = 0, random = randomBytes } = options;
  const profile = PROFILES[target];
  const algorithm = options.algorithm ?? profile.algorithm;
  const key = await generatePrivateKey(algorithm);
  const notBefore = now - backdateMs;
  const subject = { ...profile.subject, cn: options.commonName };
  const certificate = await signCertificate(
    {
      subject,
      issuer: subject,
      serial: random(16),
      notBefore,
      notAfter: notBefore + validityMs,
      keyUsages: ['digitalSignature', 'keyCertSign'],
      extendedKeyUsages: ['server', 'client'],
      isCa: true,
      subjectKeyId: random(20),
    },
    { subject: key, issuer: key },
  );
  const ca = { certificate, key: writePrivateKey(key, options.keyLabel) };
  await confirmRsa(ca);
  return ca;
}

/**
 * The algorithm for the successor of a CA: its own, RSA 4096 for a shorter RSA key of an unusual size, or P-256 for
 * P-224.
 *
 * @throws {PkiError} `unsupported` if Ichor could only generate a weaker key, or one of another type.
 */
export function successorAlgorithm(old: Certificate): KeyAlgorithm {
  const { algorithm } = old;
  if (isKeyAlgorithm(algorithm)) return algorithm;
  if (Number(/^other:rsa-(\d+)$/.exec(algorithm)?.[1]) < 4096) return 'rsa-4096';
  if (algorithm === 'other:secp224r1') return 'ecdsa-p256';
  throw new PkiError(
    'unsupported',
    `Ichor cannot generate a key of the type ${keyTypeName(old)}, and does not replace one with a weaker key`,
  );
}

/** P-384, if a CA has a weaker key of the types that Talos made before 1.15. */
export function strongerAlgorithm({ algorithm }: Certificate): KeyAlgorithm | undefined {
  return ['ed25519', 'ecdsa-p256', 'other:secp224r1'].includes(algorithm) ? 'ecdsa-p384' : undefined;
}

/** The type of a certificate's key as messages name it, such as `ecdsa-p384` or `ml-dsa-65`. */
export function keyTypeName({ algorithm }: Certificate): string {
  return algorithm.replace(/^other:/, '');
}

/**
 * The common name for the successor of a CA, if it needs one. OpenSSL tells two CAs with one subject apart only by their
 * key identifiers, so the successor of a CA without one must have another subject.
 */
export function successorName(old: Certificate): string | undefined {
  return fieldsOf(old).subjectKeyId === undefined ? `ca-${old.fingerprint.slice(0, 8)}` : undefined;
}
