import { describe, expect, it } from 'vitest';
import { aCa, anOddCertificate, MADE_AT, oddKeys } from '../../test/builders/certificates.ts';
import type { CaTarget } from './ca.ts';
import { lintRotation } from './lint-rotation.ts';

const HOUR = 3_600_000;
const AT = { now: MADE_AT };
const TARGETS: readonly CaTarget[] = ['talos', 'kubernetes', 'etcd', 'kubernetes-aggregator'];

describe('linting a CA rotation', () => {
  it('accepts replacing all four CAs with new ones that have the same subjects', async () => {
    const changes = await Promise.all(
      TARGETS.map(async (target) => ({ target, old: await aCa(target), new: await aCa(target) })),
    );

    expect(lintRotation(changes, AT)).toEqual([]);
  });

  it('accepts an old CA that has no key, has expired and may not sign certificates', async () => {
    const old = { certificate: (await anOddCertificate({ notAfter: MADE_AT - HOUR, keyUsages: 1 })).certificate };

    expect(lintRotation([{ target: 'etcd', old, new: await aCa('etcd') }], AT)).toEqual([]);
  });

  it('refuses a new CA that has expired', async () => {
    const change = { target: 'etcd', old: await aCa('etcd'), new: await aCa('etcd', { validityMs: HOUR }) } as const;

    expect(lintRotation([change], { now: MADE_AT + 2 * HOUR })).toEqual([
      {
        certificate: `the new etcd CA (${change.new.certificate.fingerprint})`,
        rule: 'expired',
        message: `the new etcd CA (${change.new.certificate.fingerprint}) expired at 2026-11-30T01:53:20.000Z; it is 2026-11-30T02:53:20.000Z`,
      },
    ]);
  });

  it('requires a serial number of at least 64 bits for the new CA', async () => {
    const withSerial = (octets: number) => anOddCertificate({ serial: '11'.repeat(octets) });
    const old = await aCa('etcd');

    expect(lintRotation([{ target: 'etcd', old, new: await withSerial(8) }], AT)).toEqual([]);
    expect(lintRotation([{ target: 'etcd', old, new: await withSerial(7) }], AT)).toMatchObject([
      { rule: 'serial', message: expect.stringContaining('has a serial number of 56 bits; expected at least 64') },
    ]);
  });

  it('accepts a new CA that is not yet valid only within the allowed clock skew', async () => {
    const change = { target: 'etcd', old: await aCa('etcd'), new: await aCa('etcd', { now: MADE_AT + HOUR }) } as const;

    expect(lintRotation([change], AT).map(({ rule }) => rule)).toEqual(['not-yet-valid']);
    expect(lintRotation([change], { ...AT, clockSkewMs: HOUR })).toEqual([]);
  });

  it('refuses an old CA whose key does not match its certificate', async () => {
    const [one, two] = [await aCa('etcd'), await aCa('etcd')];
    const old = { certificate: one.certificate, key: two.key };

    expect(lintRotation([{ target: 'etcd', old, new: await aCa('etcd') }], AT)).toEqual([
      {
        certificate: `the old etcd CA (${one.certificate.fingerprint})`,
        rule: 'key-mismatch',
        message: `the old etcd CA (${one.certificate.fingerprint}) does not match its private key`,
      },
    ]);
  });

  it('refuses a new CA that is identical to the old CA', async () => {
    const ca = await aCa('kubernetes');
    const { fingerprint } = ca.certificate;

    const problems = lintRotation([{ target: 'kubernetes', old: ca, new: ca }], AT);

    expect(problems.map(({ rule, message }) => `${rule}: ${message}`)).toEqual([
      `same-certificate: the new kubernetes CA (${fingerprint}) is the same as the old kubernetes CA (${fingerprint})`,
      `key-identifier: the new kubernetes CA (${fingerprint}) shares its subject with the old one (${fingerprint}), and its subject key identifier, too`,
    ]);
  });

  it('refuses a new CA that reuses the private key of the old CA', async () => {
    const keys = await oddKeys();
    const old = await anOddCertificate({ keys, subjectKeyId: '11'.repeat(20) });
    const fresh = await anOddCertificate({ keys, subjectKeyId: '22'.repeat(20) });

    expect(lintRotation([{ target: 'etcd', old, new: fresh }], AT)).toEqual([
      {
        certificate: `the new etcd CA (${fresh.certificate.fingerprint})`,
        rule: 'same-key',
        message: `the new etcd CA (${fresh.certificate.fingerprint}) has the same key as the old etcd CA (${old.certificate.fingerprint})`,
      },
    ]);
  });

  it('refuses a new CA that has the serial number of the old CA', async () => {
    const old = await anOddCertificate({ serial: '2a2a2a2a2a2a2a2a', subjectKeyId: '11'.repeat(20) });
    const fresh = await anOddCertificate({ serial: '2a2a2a2a2a2a2a2a', subjectKeyId: '22'.repeat(20) });

    expect(
      lintRotation([{ target: 'etcd', old, new: fresh }], AT).map((each) => `${each.rule}: ${each.message}`),
    ).toEqual([
      `same-serial: the new etcd CA (${fresh.certificate.fingerprint}) has the same serial number 2a2a2a2a2a2a2a2a as the old etcd CA (${old.certificate.fingerprint})`,
    ]);
  });

  it('refuses the same new CA for both etcd and Kubernetes, in whichever order they are listed', async () => {
    const shared = await anOddCertificate({ subject: 'O=shared' });
    const changes = [
      { target: 'etcd', old: await aCa('etcd'), new: shared },
      { target: 'kubernetes', old: await aCa('kubernetes'), new: shared },
    ] as const;

    expect(lintRotation(changes, AT).map(({ message }) => message)).toEqual([
      `the new kubernetes CA (${shared.certificate.fingerprint}) is the same as the new etcd CA (${shared.certificate.fingerprint})`,
    ]);
    expect(lintRotation([...changes].reverse(), AT).map(({ rule }) => rule)).toEqual(['same-certificate']);
  });

  it('refuses a new CA that is already the CA of a target that is not rotated', async () => {
    const talos = await aCa('talos');
    const change = { target: 'etcd', old: await aCa('etcd'), new: talos } as const;
    const others = [{ name: 'the talos CA', certificate: talos.certificate }];

    expect(lintRotation([change], { ...AT, others }).map(({ message }) => message)).toEqual([
      `the new etcd CA (${talos.certificate.fingerprint}) is the same as the talos CA (${talos.certificate.fingerprint})`,
    ]);
  });

  it('lets old CAs share a serial number, because kubeadm gives all its CAs serial 0', async () => {
    const olds = [await anOddCertificate({ serial: '01' }), await anOddCertificate({ serial: '01', subject: 'O=k' })];
    const changes = [
      { target: 'etcd', old: olds[0] ?? (await aCa()), new: await aCa('etcd') },
      { target: 'kubernetes', old: olds[1] ?? (await aCa()), new: await aCa('kubernetes') },
    ] as const;

    expect(lintRotation(changes, AT)).toEqual([]);
  });

  it('lets CAs that are not rotated share a serial number with each other and with old CAs', async () => {
    const [one, two, old] = [
      await anOddCertificate({ serial: '01', subject: 'O=a' }),
      await anOddCertificate({ serial: '01', subject: 'O=b' }),
      await anOddCertificate({ serial: '01' }),
    ];
    const others = [
      { name: 'the first', certificate: one.certificate },
      { name: 'the second', certificate: two.certificate },
    ];

    expect(lintRotation([{ target: 'etcd', old, new: await aCa('etcd') }], { ...AT, others })).toEqual([]);
  });

  it('requires subject key identifiers if the old and new CA share a subject, so that OpenSSL can tell them apart', async () => {
    const old = await aCa('etcd');
    const without = await anOddCertificate({ subjectKeyId: false });
    const elsewhere = await anOddCertificate({ subjectKeyId: false, subject: 'O=etcd-2' });

    expect(lintRotation([{ target: 'etcd', old, new: without }], AT).map(({ message }) => message)).toEqual([
      `the new etcd CA (${without.certificate.fingerprint}) shares its subject with the old one (${old.certificate.fingerprint}), and it has no subject key identifier: OpenSSL could not tell them apart; issue the new CA with another subject`,
    ]);
    expect(lintRotation([{ target: 'etcd', old: without, new: old }], AT).map(({ message }) => message)).toEqual([
      `the new etcd CA (${old.certificate.fingerprint}) shares its subject with the old one (${without.certificate.fingerprint}), and the old one has no subject key identifier: OpenSSL could not tell them apart; issue the new CA with another subject`,
    ]);
    expect(lintRotation([{ target: 'etcd', old, new: elsewhere }], AT)).toEqual([]);
  });
});
