import { X509Certificate } from 'node:crypto';
import { expect, it } from 'vitest';
import { aCa, MADE_AT as now } from '../../test/builders/certificates.ts';
import { issueLeaf, OWN_VALIDITY_MS, talosAdminProfile } from './leaf.ts';
import { isWithheld, presentable } from './presentable.ts';
import { verifyChain } from './verify.ts';

const [ca, other] = [await aCa('talos', { algorithm: 'ml-dsa-65' }), await aCa('talos', { algorithm: 'ml-dsa-65' })];
const owner = await issueLeaf(ca, talosAdminProfile({ now, roles: ['os:reader'] }));

it('a certificate of a classic CA is presented as it is', async () => {
  const classic = await issueLeaf(await aCa('talos'), talosAdminProfile({ now }));

  expect(await presentable(classic, [], now)).toBe(classic);
});

it("an owner's ML-DSA certificate is stood in for by a short-lived P-384 chain, for clients only", async () => {
  const { certificate, intermediates } = await presentable(owner, [other, ca], now);

  expect([owner.certificate.algorithm, owner.intermediates]).toEqual(['ml-dsa-65', undefined]);
  expect([isWithheld(owner.certificate), isWithheld(certificate)]).toEqual([true, false]);
  expect(certificate.subject).toBe('O=os:reader');
  expect(verifyChain(certificate, intermediates, { now, usage: 'client' }).ok).toBe(true);
  expect(verifyChain(intermediates[0], [ca.certificate], { now, usage: 'client' }).ok).toBe(true);
  for (const each of [certificate, ...intermediates]) {
    expect(each).toMatchObject({ algorithm: 'ecdsa-p384', notAfter: now + OWN_VALIDITY_MS });
    expect(new X509Certificate(each.der).keyUsage).toEqual(['1.3.6.1.5.5.7.3.2']);
  }
});

it.each([
  ['is from another CA', owner, other, now, 'is not trusted'],
  ['has expired', owner, ca, owner.certificate.notAfter + 1_000, 'expired'],
  ['has another key', { ...owner, key: other.key }, ca, now, 'key does not belong'],
])('nothing stands in for one that %s', async (_, credentials, signer, at, message) => {
  await expect(presentable(credentials, [signer], at)).rejects.toThrow(message);
});
