import { X509Certificate } from 'node:crypto';
import type { Certificate, CertificateAndKey } from './certificate.ts';
import { KEY_ALGORITHMS, KEY_TYPES, type KeyAlgorithm, keyTypeOf } from './key-types.ts';
import { isMlDsa } from './ml-dsa.ts';
import { keyFits, keyLabel } from './private-key.ts';
import { EXTENDED_KEY_USAGES, EXTENSIONS, NAME_CONSTRAINTS, readX509, type X509Fields } from './x509-fields.ts';

/** The rules that a certificate can violate. */
export type LintRule =
  | 'key-mismatch'
  | 'key-label'
  | 'not-a-ca'
  | 'path-length'
  | 'expired'
  | 'not-yet-valid'
  | 'key-usage'
  | 'extended-key-usage'
  | 'algorithm'
  | 'self-signed'
  | 'serial'
  | 'critical-extension'
  | 'same-key'
  | 'same-serial'
  | 'same-certificate'
  | 'key-identifier';

/** One reason not to sign with or distribute a CA. */
export interface LintProblem {
  /** The caller's name for the certificate, followed by its fingerprint. */
  readonly certificate: string;
  readonly rule: LintRule;
  /** A sentence that names the certificate, what was found and what was expected. */
  readonly message: string;
}

/** Options for {@link lintCa}. */
export interface LintCaOptions {
  /** Milliseconds since the epoch. */
  readonly now: number;
  /** What messages call the CA, such as `the new etcd CA`. */
  readonly name: string;
  /** The skew allowed for a CA that is not valid yet; 5 minutes by default. It never extends the expiry. */
  readonly clockSkewMs?: number;
  /** The allowed key algorithms. Defaults to all that Ichor supports. */
  readonly algorithms?: readonly KeyAlgorithm[];
  /** Accepts a CA that another CA issued, if Talos can issue certificates with it. */
  readonly allowIntermediate?: boolean;
}

/** The signature algorithms that a CA may have for Talos to issue with it. */
const SIGNATURES: Readonly<Record<string, string>> = Object.fromEntries(
  KEY_ALGORITHMS.flatMap((algorithm) => Object.entries(KEY_TYPES[algorithm].signatures)),
);

/** Extensions that every verifier in a cluster knows; any other one must not be critical. */
const KNOWN_EXTENSIONS = new Set<string>(Object.values(EXTENSIONS));

const DEFAULT_SKEW_MS = 5 * 60_000;

interface Subject {
  readonly certificate: Certificate;
  readonly fields: X509Fields;
  readonly options: LintCaOptions;
}

type Check = (subject: Subject) => string | undefined;

/** The checks that need only the certificate. Each returns a description of the problem, or undefined. */
const CHECKS: readonly (readonly [LintRule, Check])[] = [
  ['not-a-ca', ({ certificate }) => (certificate.isCa ? undefined : 'is not a CA: its basic constraints lack CA:TRUE')],
  ['path-length', checkPathLength],
  ['expired', checkEnd],
  ['not-yet-valid', checkBeginning],
  ['key-usage', checkKeyUsage],
  ['extended-key-usage', checkExtendedKeyUsage],
  ['algorithm', checkAlgorithm],
  ['self-signed', checkSelfSigned],
  ['serial', checkSerial],
  ['critical-extension', checkCriticalExtensions],
];

/**
 * Lists every reason not to sign with `ca`, in rule order. Empty if there is none.
 *
 * If `ca` has no key, only its certificate is checked.
 */
export function lintCa(
  ca: CertificateAndKey | { readonly certificate: Certificate; readonly key?: undefined },
  options: LintCaOptions,
): LintProblem[] {
  const { certificate } = ca;
  const subject = { certificate, fields: fieldsOf(certificate), options };
  const problems = CHECKS.flatMap(([rule, check]) => {
    const found = check(subject);
    return found === undefined ? [] : [problem(options.name, certificate, rule, found)];
  });
  if (ca.key !== undefined && isMlDsa(certificate.algorithm) && keyLabel(ca.key) !== 'PRIVATE KEY') {
    const found = 'has an ML-DSA key under a PEM label that Talos cannot read. Change the label to PRIVATE KEY';
    problems.unshift(problem(options.name, certificate, 'key-label', found));
  }
  if (ca.key !== undefined && !keyFits(certificate, ca.key)) {
    problems.unshift(problem(options.name, certificate, 'key-mismatch', 'does not match its private key'));
  }
  return problems;
}

/** The fields of a certificate, read once. @throws {RangeError} as `readX509` */
export function fieldsOf(certificate: Certificate): X509Fields {
  const known = fields.get(certificate);
  if (known !== undefined) return known;
  const read = readX509(certificate.der);
  fields.set(certificate, read);
  return read;
}

/** Caches the parsed fields of each certificate, because a running rotation is linted once a minute. */
const fields = new WeakMap<Certificate, X509Fields>();

/** Builds a lint problem whose message starts with the certificate's name. */
export function problem(name: string, certificate: Certificate, rule: LintRule, found: string): LintProblem {
  const title = `${name} (${certificate.fingerprint})`;
  return { certificate: title, rule, message: `${title} ${found}` };
}

function checkPathLength({ certificate, fields }: Subject): string | undefined {
  const length = fields.basicConstraints?.pathLength;
  if (length === 0 && isMlDsa(certificate.algorithm))
    return 'has an ML-DSA key and a path length of 0. Ichor connects through an intermediate of such a CA, so allow 1';
  // Otherwise any path length is fine on a CA: zero still allows leaves, which are all that a cluster CA signs.
  if (length === undefined || fields.basicConstraints?.isCa) return undefined;
  return `states a path length of ${length} without being a CA`;
}

function checkEnd({ certificate, options }: Subject): string | undefined {
  if (certificate.notAfter > options.now) return undefined;
  return `expired at ${iso(certificate.notAfter)}; it is ${iso(options.now)}`;
}

function checkBeginning({ certificate, options }: Subject): string | undefined {
  const skew = options.clockSkewMs ?? DEFAULT_SKEW_MS;
  if (certificate.notBefore <= options.now + skew) return undefined;
  return `is valid from ${iso(certificate.notBefore)} only; it is ${iso(options.now)}, a skew of ${skew / 1000} s allowed`;
}

function checkKeyUsage({ fields }: Subject): string | undefined {
  if (fields.keyUsages === undefined || fields.keyUsages.includes('keyCertSign')) return undefined;
  return `may not sign certificates: its key usages are ${list(fields.keyUsages)}, keyCertSign is missing`;
}

function checkExtendedKeyUsage({ fields }: Subject): string | undefined {
  const usages = fields.extendedKeyUsages;
  if (usages === undefined || usages.includes(EXTENDED_KEY_USAGES.any)) return undefined;
  const missing = (['server', 'client'] as const).filter((usage) => !usages.includes(EXTENDED_KEY_USAGES[usage]));
  if (missing.length === 0) return undefined;
  return `may not sign for ${missing.join(' and ')} authentication: its extended key usages are ${list(usages)}`;
}

function checkAlgorithm({ certificate, fields, options }: Subject): string | undefined {
  const allowed: readonly string[] = options.algorithms ?? KEY_ALGORITHMS;
  if (!allowed.includes(certificate.algorithm)) {
    return `has a key of algorithm ${certificate.algorithm}; allowed: ${allowed.join(', ')}`;
  }
  if (SIGNATURES[fields.signatureAlgorithm] !== undefined) return undefined;
  const known = Object.values(SIGNATURES).join(', ');
  return `is signed with algorithm ${fields.signatureAlgorithm}, which Talos cannot issue certificates with; allowed: ${known}`;
}

/** Whether another CA issued this one. */
export function isIntermediate(certificate: Certificate): boolean {
  const { subject, issuer } = fieldsOf(certificate);
  return Buffer.compare(subject, issuer) !== 0;
}

/** Whether Go takes a trusted certificate as a CA. One from before X.509 version 3 cannot say so, and need not. */
export function actsAsCa(certificate: Certificate): boolean {
  return certificate.isCa || fieldsOf(certificate).version < 3;
}

/** Whether Go accepts the certificates that this one signs, once it is trusted. */
export function mayIssue(certificate: Certificate): boolean {
  return actsAsCa(certificate) && (fieldsOf(certificate).keyUsages?.includes('keyCertSign') ?? true);
}

/** Whether a CA limits the names that it may issue certificates for. */
export function hasNameConstraints(certificate: Certificate): boolean {
  return fieldsOf(certificate).extensions.some(({ oid }) => oid === NAME_CONSTRAINTS);
}

/**
 * Reports a CA whose key type differs from its issuer's. Talos signs new certificates with the signature algorithm of
 * the CA certificate itself, so the CA's key must support that algorithm.
 */
function checkIssuerAlgorithm({ certificate, fields }: Subject): string | undefined {
  const signature = SIGNATURES[fields.signatureAlgorithm];
  const own = keyTypeOf(certificate.algorithm)?.signatures;
  if (signature === undefined || own === undefined || fields.signatureAlgorithm in own) return undefined;
  return `has an ${certificate.algorithm} key and is signed with ${signature}; Talos needs an intermediate and its issuer to have the same key type`;
}

function checkSelfSigned(subject: Subject): string | undefined {
  const { certificate, options } = subject;
  if (isIntermediate(certificate)) {
    if (options.allowIntermediate) return checkIssuerAlgorithm(subject);
    // Refuse an intermediate CA. Go accepts any certificate as a root, but OpenSSL, Node.js and Python do not.
    return `is not a root: its issuer is ${certificate.issuer === '' ? 'an empty name' : certificate.issuer}`;
  }
  return isSelfSigned(certificate) ? undefined : 'is not signed by its own key';
}

function isSelfSigned(certificate: Certificate): boolean {
  const known = selfSigned.get(certificate);
  if (known !== undefined) return known;
  const x509 = new X509Certificate(certificate.der);
  const verdict = x509.verify(x509.publicKey);
  selfSigned.set(certificate, verdict);
  return verdict;
}

/** Caches the signature check for the life of each certificate, because a running rotation is linted once a minute. */
const selfSigned = new WeakMap<Certificate, boolean>();

function checkSerial({ fields }: Subject): string | undefined {
  if ((fields.serial[0] ?? 0) >= 0x80) return 'has a negative serial number, which Go refuses';
  const digits = fields.serial[0] === 0 ? fields.serial.length - 1 : fields.serial.length;
  return digits > 20 ? `has a serial number of ${digits} octets; X.509 allows 20` : undefined;
}

function checkCriticalExtensions({ fields }: Subject): string | undefined {
  const strange = fields.extensions.filter(({ oid, critical }) => critical && !KNOWN_EXTENSIONS.has(oid));
  if (strange.length === 0) return undefined;
  return `has critical extensions that not every verifier knows: ${strange.map(({ oid }) => oid).join(', ')}`;
}

function list(items: readonly string[]): string {
  return items.length === 0 ? 'none' : items.join(', ');
}

function iso(ms: number): string {
  return new Date(ms).toISOString();
}
