// Signs with node:crypto, because jose goes through WebCrypto, where Node.js prints a warning for ML-DSA.
import { constants, type KeyObject, type SignKeyObjectInput, sign, verify } from 'node:crypto';
import { PkiError } from './errors.ts';
import { algorithmOf, keyTypeOf } from './key-types.ts';

/** A JWS in the flattened JSON form (RFC 7515, section 7.2.2). Each part is base64url. */
export interface Jws {
  readonly protected: string;
  readonly payload: string;
  readonly signature: string;
}

/**
 * Signs a payload with the JWS algorithm of the key's type, which becomes the header's `alg`.
 *
 * @throws {PkiError} `unsupported` for a key of a type that Ichor does not use.
 */
export function signJws(payload: Uint8Array, header: object, key: KeyObject): Jws {
  const type = keyTypeOf(algorithmOf(key));
  if (type === undefined) throw new PkiError('unsupported', `an ${algorithmOf(key)} key cannot sign`);
  const parts = {
    protected: Buffer.from(JSON.stringify({ alg: type.jws.alg, ...header })).toString('base64url'),
    payload: Buffer.from(payload).toString('base64url'),
  };
  return { ...parts, signature: sign(type.jws.hash, signedBytes(parts), asJose(key)).toString('base64url') };
}

/** Whether this key signed the JWS. The key's type decides the algorithm, and the header must agree. */
export function isJwsOf(jws: Jws, key: KeyObject): boolean {
  const type = keyTypeOf(algorithmOf(key));
  if (type === undefined) return false;
  try {
    const { alg, crit } = JSON.parse(Buffer.from(jws.protected, 'base64url').toString()) as Record<string, unknown>;
    if (alg !== type.jws.alg || crit !== undefined) return false;
    return verify(type.jws.hash, signedBytes(jws), asJose(key), Buffer.from(jws.signature, 'base64url'));
  } catch {
    return false;
  }
}

function signedBytes(jws: Omit<Jws, 'signature'>): Buffer {
  return Buffer.from(`${jws.protected}.${jws.payload}`);
}

/** JOSE's ECDSA signatures have a fixed length, and the salt of its RSA-PSS is as long as the digest. */
function asJose(key: KeyObject): SignKeyObjectInput {
  return key.asymmetricKeyType === 'rsa'
    ? { key, padding: constants.RSA_PKCS1_PSS_PADDING, saltLength: constants.RSA_PSS_SALTLEN_DIGEST }
    : { key, dsaEncoding: 'ieee-p1363' };
}
