import { createPublicKey, type JsonWebKeyInput, type KeyObject, sign, verify } from 'node:crypto';
import { type Fingerprint, sha256 } from './certificate.ts';
import { algorithmOf, keyTypeOf } from './key-types.ts';
import { keyObjectOf } from './private-key.ts';
import { Secret } from './secret.ts';
import type { ServiceAccountKey } from './service-account-key.ts';

/** A service-account token: a signed JWT. */
export type Token = Secret<'bearer-token'>;

function schemeOf(key: KeyObject) {
  const type = keyTypeOf(algorithmOf(key));
  // kube-apiserver signs with ECDSA or RSA, and uses RS256 for an RSA key of any size.
  const alg = type?.family === 'ECDSA' ? type.jws.alg : 'RS256';
  return { alg, digest: `sha${alg.slice(2)}`, key: { key, dsaEncoding: 'ieee-p1363' as const } };
}

/** Signs claims as kube-apiserver would with this key. */
export function signToken(claims: object, signer: ServiceAccountKey): Token {
  const { alg, digest, key } = schemeOf(keyObjectOf(signer.privateKey));
  const kid = Buffer.from(signer.fingerprint, 'hex').toString('base64url');
  const signed = [{ alg, kid }, claims]
    .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
    .join('.');
  return Secret.of('bearer-token', `${signed}.${sign(digest, Buffer.from(signed), key).toString('base64url')}`);
}

/** Whether this key signed the token. The claims are not checked. */
export function isTokenOf(token: Token, signer: ServiceAccountKey): boolean {
  return verifiesToken(keyObjectOf(signer.privateKey), token.expose());
}

/** As {@link isTokenOf}, for a verifier that may have only the public key. */
export function verifiesToken(verifier: KeyObject, token: string): boolean {
  const [header, claims, signature = ''] = token.split('.');
  const { digest, key } = schemeOf(verifier);
  return verify(digest, Buffer.from(`${header}.${claims}`), key, Buffer.from(signature, 'base64url'));
}

/** Decodes the claims of a token. The caller must verify its signature first. */
export function claimsOf(token: Token): Readonly<Record<string, unknown>> {
  return JSON.parse(Buffer.from(token.expose().split('.')[1] ?? '', 'base64url').toString());
}

/** The fingerprint of a public key in a JWKS. */
export function jwkFingerprint(key: JsonWebKeyInput['key']): Fingerprint {
  return sha256(createPublicKey({ key, format: 'jwk' }).export({ type: 'spki', format: 'der' }));
}
