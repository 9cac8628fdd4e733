import { type KeyObject, randomBytes } from 'node:crypto';
import type { Certificate, CertificateAndKey } from './certificate.ts';
import { PkiError } from './errors.ts';
import { type KeyAlgorithm, keyTypeOf } from './key-types.ts';
import { actsAsCa, fieldsOf, type LintRule, lintCa } from './lint.ts';
import { isMlDsa } from './ml-dsa.ts';
import { generatePrivateKey, keyObjectOf, writePrivateKey } from './private-key.ts';
import { readRequest } from './request.ts';
import { type CertificateTemplate, type NameParts, signCertificate } from './sign.ts';
import { allows } from './verify.ts';
import { type KeyUsageName, readX509 } from './x509-fields.ts';

/** The subject, usages and validity of a leaf certificate. */
export interface LeafProfile {
  readonly subject: NameParts;
  readonly usages: readonly ('client' | 'server' | 'document')[];
  /** `digitalSignature` unless given, as in Talos. */
  readonly keyUsages?: readonly KeyUsageName[];
  readonly ips?: readonly string[];
  readonly dns?: readonly string[];
  /** Milliseconds since the epoch. */
  readonly now: number;
  /** Counted from `now`. The default is 24 hours, and the leaf never outlives its CA. */
  readonly validityMs?: number;
  /**
   * How long before `now` the validity starts. The default is 5 minutes for a client certificate and 0 for others. A
   * node whose clock is behind refuses a certificate that starts at the current second (siderolabs/talos#6462).
   */
  readonly backdateMs?: number;
  /** Signs even with a CA that {@link lintCa} refuses. For certificates that are meant to be rejected. */
  readonly anySigner?: boolean;
  /** Set if Ichor itself presents the certificate. Under an ML-DSA CA, it then gets an intermediate. */
  readonly isOwn?: boolean;
  /** The source of the serial number. Defaults to the system's random generator. */
  readonly random?: (bytes: number) => Uint8Array;
}

const HOUR_MS = 3_600_000;

/**
 * Issues a leaf as Talos does: a new key in the CA's algorithm (P-384 under
 * P-384 and P-521), the authority key identifier copied from the CA, no subject key
 * identifier, no basic constraints.
 *
 * @throws {PkiError} `refused` if the CA cannot issue a valid certificate, unless `anySigner` is set.
 */
export async function issueLeaf(ca: CertificateAndKey, profile: LeafProfile): Promise<CertificateAndKey> {
  if (profile.anySigner !== true) checkSigner(ca, profile.now, profile.usages);
  const needsIntermediate = profile.isOwn === true && isMlDsa(ca.certificate.algorithm);
  const signer = needsIntermediate ? await issueIntermediate(ca, profile) : ca;
  const key = await generatePrivateKey(leafAlgorithm(signer));
  return {
    certificate: await certify(signer, profile, key),
    key: writePrivateKey(key),
    ...(needsIntermediate && { intermediates: [signer.certificate] }),
  };
}

/**
 * Issues a P-384 CA with the usages and dates of one leaf, so that ML-DSA does not sign the leaf (see presentable.ts).
 * Its key signs only that leaf, and is then dropped.
 */
async function issueIntermediate(ca: CertificateAndKey, profile: LeafProfile): Promise<CertificateAndKey> {
  const key = await generatePrivateKey('ecdsa-p384');
  const own = { subject: { cn: 'ichor' }, keyUsages: ['keyCertSign'] } as const;
  const certificate = await certify(ca, { ...profile, ...own }, key, { isCa: true, subjectKeyId: randomBytes(20) });
  return { certificate, key: writePrivateKey(key) };
}

/**
 * Issues a server certificate for a signing request (PKCS #10), as Talos's trustd does for workers. It has the
 * request's common name, SANs and key, no organization, `digitalSignature` and server authentication.
 *
 * @throws {PkiError} `refused` as {@link issueLeaf}, and for a request that its own key did not sign;
 *   `invalid-certificate` if the text is not a signing request
 */
export async function signRequest(
  ca: CertificateAndKey,
  request: string,
  options: Pick<LeafProfile, 'now' | 'validityMs'>,
): Promise<Certificate> {
  checkSigner(ca, options.now, ['server']);
  const { commonName, publicKey, dns, ips } = await readRequest(request);
  return certify(ca, { ...options, subject: { cn: commonName }, usages: ['server'], dns, ips }, publicKey);
}

/**
 * Refuses a CA only if Go would refuse what it signs. A cluster may already run on a CA that is too odd to introduce,
 * and Ichor must be able to issue a certificate to connect to it.
 */
function checkSigner(ca: CertificateAndKey, now: number, usages: LeafProfile['usages']): void {
  const { extendedKeyUsages } = fieldsOf(ca.certificate);
  const matters: Partial<Record<LintRule, boolean>> = {
    'key-mismatch': true,
    expired: true,
    'not-yet-valid': true,
    'key-usage': true,
    'not-a-ca': !actsAsCa(ca.certificate),
    'extended-key-usage': usages.some((usage) => usage !== 'document' && !allows(extendedKeyUsages, usage)),
  };
  const problems = lintCa(ca, { now, name: 'the signing CA' }).filter(({ rule }) => matters[rule]);
  if (problems.length === 0) return;
  const messages = problems.map((problem) => problem.message);
  if (now < ca.certificate.notBefore) messages.push('the clock of this host is probably behind');
  throw new PkiError('refused', `nothing was signed: ${messages.join('; ')}`);
}

function certify(
  ca: CertificateAndKey,
  profile: LeafProfile,
  key: KeyObject,
  kind: Pick<CertificateTemplate, 'isCa' | 'subjectKeyId'> = { isCa: false },
): Promise<Certificate> {
  const { now, subject, usages, dns, ips, random = randomBytes } = profile;
  const issuer = readX509(ca.certificate.der);
  const backdateMs = profile.backdateMs ?? (usages.includes('client') ? 5 * 60_000 : 0);
  return signCertificate(
    {
      subject,
      issuer: issuer.subject,
      serial: random(16),
      notBefore: now - backdateMs,
      notAfter: Math.min(now + (profile.validityMs ?? 24 * HOUR_MS), ca.certificate.notAfter),
      keyUsages: profile.keyUsages ?? ['digitalSignature'],
      extendedKeyUsages: usages,
      ...kind,
      authorityKeyId: issuer.subjectKeyId,
      dns,
      ips,
    },
    { subject: key, issuer: keyObjectOf(ca.key) },
  );
}

/** The admin certificate in a talosconfig: one or more roles in `O=`, no common name, valid for a year. */
export function talosAdminProfile(options: { readonly now: number; readonly roles?: readonly string[] }): LeafProfile {
  const subject = { o: options.roles ?? ['os:admin'] };
  return { subject, usages: ['client'], validityMs: 8_760 * HOUR_MS, now: options.now };
}

/** How long the certificates last that Ichor keeps in memory for its own connections to Talos. */
export const OWN_VALIDITY_MS: number = 12 * HOUR_MS;

/** The certificate that Ichor itself presents to Talos. It never goes into a talosconfig. */
export function ownTalosProfile(options: Parameters<typeof talosAdminProfile>[0]): LeafProfile {
  return { ...talosAdminProfile(options), validityMs: OWN_VALIDITY_MS, isOwn: true };
}

/** The certificate in the kubeconfig that `talosctl kubeconfig` gives. */
export function kubernetesAdminProfile(options: { readonly now: number; readonly validityMs?: number }): LeafProfile {
  return {
    subject: { o: ['system:masters'], cn: 'admin' },
    usages: ['client'],
    keyUsages: ['digitalSignature', 'keyEncipherment'],
    validityMs: options.validityMs ?? 8_760 * HOUR_MS,
    now: options.now,
  };
}

/**
 * An etcd client certificate. Talos uses the common name `talos` for itself and `kube-apiserver` for the API server.
 */
export function etcdClientProfile(options: { readonly now: number; readonly cn?: string }): LeafProfile {
  return clientProfile(options.cn ?? 'talos', options.now);
}

/** The certificate with which the API server calls aggregated API servers. */
export function frontProxyClientProfile(options: { readonly now: number }): LeafProfile {
  return clientProfile('front-proxy-client', options.now);
}

function clientProfile(cn: string, now: number): LeafProfile {
  return { subject: { cn }, usages: ['client'], keyUsages: ['digitalSignature', 'keyEncipherment'], now };
}

function leafAlgorithm({ certificate }: CertificateAndKey): KeyAlgorithm {
  return keyTypeOf(certificate.algorithm)?.leaf ?? 'ecdsa-p256';
}
