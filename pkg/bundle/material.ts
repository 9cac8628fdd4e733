import {
  type CertificateAndKey,
  KEY_ALGORITHMS,
  keyFits,
  keyTypeName,
  keyTypeOf,
  PkiError,
  parseCertificates,
  parsePrivateKey,
  parseServiceAccountKey,
  type ServiceAccountKey,
} from '../pki/index.ts';
import { BundleError, type Place } from './error.ts';

/** A PEM text and where it was read. */
export interface PlacedPem {
  readonly pem: string;
  readonly at: Place;
}

/**
 * Parses a CA, which must be exactly one CA certificate and the matching private key.
 * Errors: {@link BundleError} `malformed`, `mismatch` or `unsupported`, at the location of the invalid text.
 */
export function readCa(texts: { readonly certificate: PlacedPem; readonly key: PlacedPem }): CertificateAndKey {
  const [certificate, ...chain] = placed(texts.certificate.at, () => parseCertificates(texts.certificate.pem));
  if (certificate === undefined || chain.length > 0) {
    const problem = `expected exactly one certificate, found ${chain.length + 1}. Keep only the CA itself: the nodes would trust every CA that its root has issued`;
    throw new BundleError('malformed', texts.certificate.at, problem);
  }
  // An RSA key of an unusual size can still be replaced.
  if (keyTypeOf(certificate.algorithm) === undefined && !/^rsa-\d/.test(keyTypeName(certificate))) {
    const problem = `the CA has a key of the type ${keyTypeName(certificate)}, which Ichor cannot use. It supports ${KEY_ALGORITHMS.join(', ')}`;
    throw new BundleError('unsupported', texts.certificate.at, problem);
  }
  const key = placed(texts.key.at, () => parsePrivateKey(texts.key.pem));
  if (!certificate.isCa) {
    throw new BundleError(
      'malformed',
      texts.certificate.at,
      `the certificate ${certificate.fingerprint} is not a CA (basic constraints)`,
    );
  }
  const ca = { certificate, key };
  checkFits(ca, texts.key.at);
  return ca;
}

/** Throws if the key does not match its certificate. */
export function checkFits(ca: CertificateAndKey, at: Place): void {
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
function placed<T>(at: Place, read: () => T): T {
  try {
    return read();
  } catch (cause) {
    if (cause instanceof PkiError) throw new BundleError('malformed', at, cause.message);
    throw cause;
  }
}
