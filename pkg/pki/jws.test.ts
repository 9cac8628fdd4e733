import { createPublicKey } from 'node:crypto';
import { FlattenedSign, flattenedVerify } from 'jose';
import { expect, it } from 'vitest';
import { isJwsOf, signJws } from './jws.ts';
import { KEY_ALGORITHMS, KEY_TYPES } from './key-types.ts';
import { generatePrivateKey } from './private-key.ts';

const PAYLOAD = Buffer.from('report');

// Earlier releases signed their reports with jose.
it.each(KEY_ALGORITHMS)('a JWS with an %s key passes both ways between Ichor and jose', async (algorithm) => {
  const key = await generatePrivateKey(algorithm);
  const publicKey = createPublicKey(key);
  const { alg } = KEY_TYPES[algorithm].jws;

  const ours = signJws(PAYLOAD, { cty: 'json' }, key);
  const theirs = await new FlattenedSign(PAYLOAD).setProtectedHeader({ alg }).sign(key);

  expect((await flattenedVerify(ours, publicKey)).protectedHeader).toEqual({ alg, cty: 'json' });
  expect(isJwsOf(theirs, publicKey)).toBe(true);
  expect(isJwsOf({ ...ours, payload: 'b3RoZXI' }, publicKey)).toBe(false);
  expect(isJwsOf({ ...ours, signature: '' }, publicKey)).toBe(false);
});

it.each([{ alg: 'none' }, { alg: 'ES384' }, { crit: ['b64'] }])(
  'a JWS with the header %o is refused',
  async (header) => {
    const key = await generatePrivateKey('ecdsa-p256');

    expect(isJwsOf(signJws(PAYLOAD, header, key), createPublicKey(key))).toBe(false);
  },
);
