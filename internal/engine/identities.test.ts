import { describe, expect, it } from 'vitest';
import type { Clock } from '../../pkg/clock/index.ts';
import type { CertificateAndKey } from '../../pkg/pki/index.ts';
import { aBundleDocument } from '../../test/builders/bundle.ts';
import { aCa, MADE_AT } from '../../test/builders/certificates.ts';
import { createIdentities } from './identities.ts';
import type { ClusterState } from './ports.ts';

const DAY_MS = 86_400_000;

/**
 * Returns the issuers of Ichor's Talos client certificates in order of preference, when the bundle holds one Talos CA
 * and the rotation record another.
 */
async function issuers(old: CertificateAndKey, next?: CertificateAndKey) {
  const { bundle } = await aBundleDocument();
  const record = next === undefined ? undefined : { targets: { talos: next } };
  const state = { bundle: { ...bundle, talos: old }, previous: undefined, record } as unknown as ClusterState;
  const identities = createIdentities({ now: () => MADE_AT } as Clock);
  const made = await identities.talos(state, true);
  return made.map(({ credentials, trust }) => ({
    issuer: credentials.certificate.issuer,
    trusts: trust.map(({ fingerprint }) => fingerprint),
  }));
}

describe("Ichor's Talos client certificate", () => {
  it('is issued only by the new CA if the old one expired during the rotation', async () => {
    const expired = await aCa('talos', { now: MADE_AT - 20 * 365 * DAY_MS });
    const next = await aCa('talos');

    expect(await issuers(expired, next)).toEqual([
      {
        issuer: next.certificate.subject,
        trusts: [expired.certificate.fingerprint, next.certificate.fingerprint],
      },
    ]);
  });

  it('is issued twice during a rotation, once by the old CA and once by the new CA', async () => {
    const [old, next] = await Promise.all([aCa('talos'), aCa('talos')]);

    expect(await issuers(old, next)).toHaveLength(2);
  });

  it('is reissued if the clock was set back, because nodes would reject the existing certificate as not yet valid', async () => {
    const { bundle } = await aBundleDocument();
    const state = { bundle: { ...bundle, talos: await aCa('talos') }, previous: undefined, record: undefined };
    let now = MADE_AT + 7_200_000;
    const identities = createIdentities({ now: () => now } as Clock);
    const leafAt = async (at: number) => {
      now = at;
      const [identity] = await identities.talos(state as unknown as ClusterState, false);
      return identity?.credentials.certificate;
    };

    const ahead = await leafAt(MADE_AT + 7_200_000);
    const corrected = await leafAt(MADE_AT);

    expect(ahead?.notBefore).toBeGreaterThan(MADE_AT);
    expect(corrected?.notBefore).toBeLessThan(MADE_AT);
    expect(await leafAt(MADE_AT + 60_000)).toBe(corrected);
    expect(await leafAt(MADE_AT + 12 * 3_600_000)).not.toBe(corrected);
  });

  it('cannot be issued if the only Talos CA has expired, and the error says so', async () => {
    const expired = await aCa('talos', { now: MADE_AT - 20 * 365 * DAY_MS });

    await expect(issuers(expired)).rejects.toThrow(/the Talos CA expired at .*Ichor cannot replace it/);
  });
});
