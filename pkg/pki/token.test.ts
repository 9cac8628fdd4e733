import { createPublicKey } from 'node:crypto';
import { expect, it } from 'vitest';
import { keyObjectOf } from './private-key.ts';
import { Secret } from './secret.ts';
import { createServiceAccountKey } from './service-account-key.ts';
import { claimsOf, isTokenOf, jwkFingerprint, signToken, verifiesToken } from './token.ts';

it.each(['rsa-2048', 'ecdsa-p256', 'ecdsa-p384', 'ecdsa-p521'] as const)(
  'matches a service-account token only to the %s key that signed it',
  async (algorithm) => {
    const key = await createServiceAccountKey({ algorithm });
    const other = await createServiceAccountKey({ algorithm: 'ecdsa-p256' });
    const token = signToken({ sub: 'someone' }, key);

    expect([isTokenOf(token, key), isTokenOf(token, other)]).toEqual([true, false]);
    expect(verifiesToken(createPublicKey(keyObjectOf(key.privateKey)), token.expose())).toBe(true);
    expect(claimsOf(token)).toEqual({ sub: 'someone' });
    for (const text of ['', 'a.b.c']) expect(isTokenOf(Secret.of('bearer-token', text), key)).toBe(false);
    expect(jwkFingerprint(createPublicKey(keyObjectOf(key.privateKey)).export({ format: 'jwk' }))).toBe(
      key.fingerprint,
    );
  },
);
