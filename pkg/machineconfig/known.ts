import type { Certificate, Fingerprint, PrivateKeyPem, PublicKey } from '../pki/index.ts';
import type { Change } from './model.ts';

/**
 * Certificates and keys that the caller has already parsed. Most of those in a config belong to the changes being
 * rendered, and comparing text is hundreds of times cheaper than parsing it.
 */
export interface Known {
  /** Parsed certificates, keyed by their PEM text. */
  readonly certificates: ReadonlyMap<string, Certificate>;
  /** Parsed public keys, keyed by their PEM text. */
  readonly publicKeys: ReadonlyMap<string, PublicKey>;
  readonly keys: readonly { readonly key: PrivateKeyPem; readonly fingerprint: Fingerprint }[];
}

/** Collects the old and new certificates and keys of `changes`. */
export function knownOf(changes: readonly Change[]): Known {
  const certificates = new Map<string, Certificate>();
  const publicKeys = new Map<string, PublicKey>();
  const keys: { key: PrivateKeyPem; fingerprint: Fingerprint }[] = [];
  for (const side of changes.flatMap((change) => [change.old, change.new])) {
    if ('certificate' in side) {
      certificates.set(side.certificate.pem, side.certificate);
      keys.push({ key: side.key, fingerprint: side.certificate.publicKeyFingerprint });
    } else if ('privateKey' in side) {
      publicKeys.set(side.publicKey, { pem: side.publicKey, fingerprint: side.fingerprint });
      keys.push({ key: side.privateKey, fingerprint: side.fingerprint });
    }
  }
  return { certificates, publicKeys, keys };
}
