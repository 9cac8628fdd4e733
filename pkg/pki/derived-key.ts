import { hkdfSync } from 'node:crypto';
import { PkiError } from './errors.ts';
import { Secret } from './secret.ts';

/** The minimum length of the root secret that keys are derived from. */
export const MIN_ROOT_BYTES = 32;

/** The public inputs of a derived key. */
export interface DerivationInputs {
  readonly replicationGroupID: string;
  readonly dimension: string;
  readonly revision: number;
  readonly provider: string;
  /** The seed from the seed bundle, in hexadecimal. */
  readonly seed: string;
}

/** A derived encryption key. */
export interface DerivedKey {
  /** 32 bytes in base64. */
  readonly secret: Secret<'encryption-key'>;
  /** A public value for comparing keys: two clusters with the same check value have derived the same key. */
  readonly checkValue: string;
  readonly name: string;
}

/**
 * Derives one revision's key with HKDF-SHA256, as docs/reference/key-derivation.md specifies. Stored data depends on
 * the result, so a change here needs a new algorithm name.
 *
 * @param root in base64
 * @throws {PkiError} `invalid-key` if the root is too short.
 */
export function deriveKey(root: Secret, inputs: DerivationInputs): DerivedKey {
  const material = Buffer.from(root.expose(), 'base64');
  if (material.length < MIN_ROOT_BYTES) {
    throw new PkiError('invalid-key', `the root has ${material.length} bytes; at least ${MIN_ROOT_BYTES} are required`);
  }
  const { replicationGroupID, dimension, revision, provider, seed } = inputs;
  const expand = (purpose: string, length: number): Buffer => {
    const info = ['ichor/hkdf-sha256-v1', purpose, replicationGroupID, dimension, revision, provider].join('\n');
    return Buffer.from(hkdfSync('sha256', material, Buffer.from(seed, 'hex'), info, length));
  };
  const checkValue = expand('check', 8).toString('hex');
  const secret = Secret.of('encryption-key', expand('key', 32).toString('base64'));
  return { secret, checkValue, name: `r${revision}-${checkValue.slice(0, 8)}` };
}
