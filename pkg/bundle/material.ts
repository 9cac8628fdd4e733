import {
  type CertificateAndKey,
  certificatesInUse,
  KEY_ALGORITHMS,
  keyFits,
  keyInUse,
  keyTypeName,
  PkiError,
  parseCertificates,
  parseServiceAccountKey,
  type ServiceAccountKey,
  scanCertificatesInUse,
  signerTypeOf,
} from '../pki/index.ts';
import { BundleError, type Place } from './error.ts';

/** A PEM text and where it was read. */
export interface PlacedPem {
  readonly pem: string;
  readonly at: Place;
}

/**
 * Parses a CA, which must be exactly one certificate and the matching private key. It takes whatever a cluster may run
 * with. `successorProblems` has the rules for a new CA.
 * Errors: {@link BundleError} `malformed`, `mismatch` or `unsupported`, at the location of the invalid text.
 */
export function readCa(texts: { readonly certificate: PlacedPem; readonly key: PlacedPem }): CertificateAndKey {
  const { pem, at } = texts.certificate;
  const isWhole = scanCertificatesInUse(pem).problems.length === 0;
  const [certificate, ...chain] = placed(at, () => (isWhole ? certificatesInUse(pem) : parseCertificates(pem)));
  if (certificate === undefined || chain.length > 0) {
    const problem = `expected exactly one certificate, found ${chain.length + 1}. Keep only the CA itself: the nodes would trust every CA that its root has issued`;
    throw new BundleError('malformed', at, problem);
  }
  if (signerTypeOf(certificate.algorithm) === undefined) {
    const problem = `the CA has a key of the type ${keyTypeName(certificate)}, which Ichor cannot use. It supports ${KEY_ALGORITHMS.join(', ')}`;
    throw new BundleError('unsupported', at, problem);
  }
  if (Number.isNaN(certificate.notBefore + certificate.notAfter))
    throw new BundleError('malformed', at, 'the validity of the certificate is not a pair of valid times');
  const ca = { certificate, key: placed(texts.key.at, () => keyInUse(texts.key.pem, undefined, certificate)) };
  checkFits(ca, texts.key.at);
  return ca;
}

/** Throws if the key does not match its certificate. */
function checkFits(ca: CertificateAndKey, at: Place): void {
  if (placed(at, () => keyFits(ca.certificate, ca.key))) return;
  throw new BundleError(
    'mismatch',
    at,
    `the key does not match the certificate ${ca.certificate.fingerprint} (${ca.certificate.subject || 'empty subject'})`,
  );
}

/** A service-account key from its PEM text. Errors: {@link BundleError} `malformed`. */
export function readServiceAccountKey({ pem, at }: PlacedPem): ServiceAccountKey {
  return placed(at, () => parseServiceAccountKey(pem));
}

/** Throws unless `fresh` is a CA with a matching key, and both its certificate and key differ from `old`. */
export function checkReplacement(target: string, old: CertificateAndKey, fresh: CertificateAndKey, at: Place): void {
  if (!fresh.certificate.isCa) {
    throw new BundleError(
      'malformed',
      at,
      `the new ${target} certificate ${fresh.certificate.fingerprint} is not a CA (basic constraints)`,
    );
  }
  checkFits(fresh, at);
  if (fresh.certificate.fingerprint === old.certificate.fingerprint) {
    throw new BundleError(
      'unchanged',
      at,
      `the new ${target} CA ${fresh.certificate.fingerprint} equals the one that it replaces`,
    );
  }
  if (fresh.certificate.publicKeyFingerprint === old.certificate.publicKeyFingerprint) {
    throw new BundleError(
      'unchanged',
      at,
      `the new ${target} CA has a different certificate but the same key as the one that it replaces`,
    );
  }
}

/** PEM as a bundle stores it: base64 of the text, on one line. */
export function encodePem(pem: string): string {
  return Buffer.from(pem, 'utf8').toString('base64');
}

/** Runs `read`, and adds the file, line and field to a PKI error. */
export function placed<T>(at: Place, read: () => T): T {
  try {
    return read();
  } catch (cause) {
    if (cause instanceof PkiError) throw new BundleError('malformed', at, cause.message);
    throw cause;
  }
}
