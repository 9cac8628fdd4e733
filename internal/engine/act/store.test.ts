import { expect, it } from 'vitest';
import { aCa, MADE_AT } from '../../../test/builders/certificates.ts';
import { newCa } from './store.ts';

it.each(['ed25519', 'ecdsa-p384', 'rsa-2048'])('replaces a Talos CA of the type %s with another', async (algorithm) => {
  const old = await aCa('talos', { algorithm });

  expect((await newCa('talos', MADE_AT, old.certificate)).certificate.algorithm).toBe(algorithm);
});
