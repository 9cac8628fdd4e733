import * as x509 from '@peculiar/x509';
import { describe, expect, it } from 'vitest';
import { aCa, aLeaf, anOddCertificate, MADE_AT } from '../../test/builders/certificates.ts';
import {
  etcdClientProfile,
  frontProxyClientProfile,
  issueLeaf,
  kubernetesAdminProfile,
  type LeafProfile,
  talosAdminProfile,
} from './leaf.ts';
import { parsePem } from './pem.ts';
import { keyFits } from './private-key.ts';
import { readX509 } from './x509-fields.ts';

const HOUR = 3_600_000;
const DIGITAL_SIGNATURE = 1;
const KEY_ENCIPHERMENT = 4;
const CLIENT = '1.3.6.1.5.5.7.3.2';

describe('issuing a leaf certificate', () => {
  it('sets the authority key identifier from the CA, but no subject key identifier or constraints', async () => {
    const ca = await aCa('etcd');

    const { certificate, key } = await aLeaf(ca);

    const second = new x509.X509Certificate(certificate.pem);
    const identifier = new x509.X509Certificate(ca.certificate.pem).getExtension(x509.SubjectKeyIdentifierExtension);
    expect(second.getExtension(x509.AuthorityKeyIdentifierExtension)?.keyId).toBe(identifier?.keyId);
    expect(second.extensions.map((extension) => [extension.type, extension.critical])).toEqual([
      ['2.5.29.15', true],
      ['2.5.29.37', false],
      ['2.5.29.35', false],
    ]);
    expect(certificate.isCa).toBe(false);
    expect(keyFits(certificate, key)).toBe(true);
  });

  it('omits the authority key identifier if the CA has no subject key identifier', async () => {
    const ca = await anOddCertificate({ subjectKeyId: false });

    const { certificate } = await aLeaf(ca);

    expect(readX509(certificate.der).authorityKeyId).toBeUndefined();
  });

  it("copies the CA's subject into the issuer field byte for byte, whatever its encoding", async () => {
    const name = new x509.Name([{ O: [{ utf8String: 'etcd' }] }, { CN: ['Müller, "the" CA'] }]);
    const ca = await anOddCertificate({ subject: name as unknown as string });

    const { certificate } = await aLeaf(ca);

    expect(readX509(certificate.der).issuer).toEqual(readX509(ca.certificate.der).subject);
  });

  it('uses Ed25519 for an Ed25519 CA, the same curve for an ECDSA CA, and RSA 4096 for an RSA CA', async () => {
    const under = async (algorithm: 'ed25519' | 'ecdsa-p256' | 'ecdsa-p384' | 'rsa-2048') => {
      const { certificate, key } = await aLeaf(await aCa('kubernetes', { algorithm }));
      return [certificate.algorithm, parsePem(key.expose())[0]?.label];
    };

    expect(await under('ed25519')).toEqual(['ed25519', 'ED25519 PRIVATE KEY']);
    expect(await under('ecdsa-p256')).toEqual(['ecdsa-p256', 'EC PRIVATE KEY']);
    expect(await under('ecdsa-p384')).toEqual(['ecdsa-p384', 'EC PRIVATE KEY']);
    expect(await under('rsa-2048')).toEqual(['rsa-4096', 'RSA PRIVATE KEY']);
  });

  it('writes DNS and IP SANs, marked critical only if the subject is empty', async () => {
    const ca = await aCa('etcd');
    const sans = { dns: ['cp-1', 'localhost'], ips: ['10.5.0.2', '::1', 'fd00::5'] };

    const named = await aLeaf(ca, { ...sans, usages: ['server', 'client'] });
    const nameless = await aLeaf(ca, { ...sans, subject: {} });
    const organized = await aLeaf(ca, { ...sans, subject: { o: ['system:nodes'] } });

    const read = (pem: string) => new x509.X509Certificate(pem).getExtension(x509.SubjectAlternativeNameExtension);
    expect(read(named.certificate.pem)?.names.toJSON()).toEqual([
      { type: 'dns', value: 'cp-1' },
      { type: 'dns', value: 'localhost' },
      { type: 'ip', value: '10.5.0.2' },
      { type: 'ip', value: '::1' },
      { type: 'ip', value: 'fd00::5' },
    ]);
    expect(read(named.certificate.pem)?.critical).toBe(false);
    expect(read(nameless.certificate.pem)?.critical).toBe(true);
    expect(read(organized.certificate.pem)?.critical).toBe(false);
  });

  it('omits the organization from the subject if the list is empty', async () => {
    const { certificate } = await aLeaf(await aCa('etcd'), { subject: { o: [], cn: 'x' } });

    // SEQUENCE { SET { SEQUENCE { 2.5.4.3, PrintableString x } } }
    expect(Buffer.from(readX509(certificate.der).subject).toString('hex')).toBe('300c310a30080603550403130178');
  });

  it('backdates a client certificate by five minutes and a server certificate not at all, by default', async () => {
    const ca = await aCa('talos', { now: MADE_AT - HOUR });

    expect((await aLeaf(ca, { usages: ['client'] })).certificate.notBefore).toBe(MADE_AT - 300_000);
    expect((await aLeaf(ca, { usages: ['server'] })).certificate.notBefore).toBe(MADE_AT);
    expect((await aLeaf(ca, { backdateMs: 10_000 })).certificate.notBefore).toBe(MADE_AT - 10_000);
  });

  it('sets a lifetime of 24 hours by default, and never beyond the expiry of the CA', async () => {
    const ca = await aCa('talos', { validityMs: 48 * HOUR });

    expect((await aLeaf(ca)).certificate.notAfter).toBe(MADE_AT + 24 * HOUR);
    expect((await aLeaf(ca, { validityMs: 8_760 * HOUR })).certificate.notAfter).toBe(MADE_AT + 48 * HOUR);
  });

  it('signs with an expired CA if the anySigner option is set, and gives the leaf the expiry time of that CA', async () => {
    const expired = await aCa('talos', { now: MADE_AT - 20 * 365 * 86_400_000 });

    const { certificate } = await aLeaf(expired, { anySigner: true });

    expect(certificate.issuer).toBe(expired.certificate.subject);
    expect(certificate.notAfter).toBe(expired.certificate.notAfter);
  });

  it('refuses to sign with an expired CA', async () => {
    const expired = await aCa('etcd', { validityMs: HOUR });
    const later = MADE_AT + 2 * HOUR;

    await expect(aLeaf(expired, { now: later })).rejects.toMatchObject({
      name: 'PkiError',
      kind: 'refused',
      message: `nothing was signed: the signing CA (${expired.certificate.fingerprint}) expired at 2026-11-30T01:53:20.000Z; it is 2026-11-30T02:53:20.000Z`,
    });
  });

  it('lists every lint problem of the CA when it refuses to sign', async () => {
    const { certificate, key } = await anOddCertificate({ notAfter: MADE_AT - HOUR, keyUsages: 1 });
    const ca = `the signing CA (${certificate.fingerprint})`;

    await expect(aLeaf({ certificate, key })).rejects.toThrow(
      `nothing was signed: ${ca} expired at 2026-11-29T23:53:20.000Z; it is 2026-11-30T00:53:20.000Z; ${ca} may not sign certificates: its key usages are digitalSignature, keyCertSign is missing`,
    );
  });

  it('refuses to sign with a key that does not match the CA certificate', async () => {
    const [one, two] = [await aCa('etcd'), await aCa('etcd')];

    await expect(aLeaf({ certificate: one.certificate, key: two.key })).rejects.toThrow(
      `nothing was signed: the signing CA (${one.certificate.fingerprint}) does not match its private key`,
    );
  });
});

/** Subject, key usages, extended key usages and hours, as Talos 1.14.1 gives its own. */
const PROFILES: readonly (readonly [string, LeafProfile, string, number, string[], number])[] = [
  [
    'the talosconfig administrator',
    talosAdminProfile({ now: MADE_AT }),
    'O=os:admin',
    DIGITAL_SIGNATURE,
    [CLIENT],
    8760,
  ],
  [
    'the Kubernetes administrator',
    kubernetesAdminProfile({ now: MADE_AT }),
    'O=system:masters, CN=admin',
    DIGITAL_SIGNATURE | KEY_ENCIPHERMENT,
    [CLIENT],
    8760,
  ],
  [
    'a client of etcd',
    etcdClientProfile({ now: MADE_AT }),
    'CN=talos',
    DIGITAL_SIGNATURE | KEY_ENCIPHERMENT,
    [CLIENT],
    24,
  ],
  [
    'the API server as a client of etcd',
    etcdClientProfile({ now: MADE_AT, cn: 'kube-apiserver' }),
    'CN=kube-apiserver',
    DIGITAL_SIGNATURE | KEY_ENCIPHERMENT,
    [CLIENT],
    24,
  ],
  [
    'the front proxy',
    frontProxyClientProfile({ now: MADE_AT }),
    'CN=front-proxy-client',
    DIGITAL_SIGNATURE | KEY_ENCIPHERMENT,
    [CLIENT],
    24,
  ],
];

describe('leaf certificate profiles', () => {
  for (const [who, profile, subject, keyUsages, extended, hours] of PROFILES) {
    it(`set the subject, key usages and lifetime for each kind of certificate: ${who} (${subject})`, async () => {
      const { certificate } = await issueLeaf(await aCa('etcd'), profile);

      const second = new x509.X509Certificate(certificate.pem);
      expect(certificate.subject).toBe(subject);
      expect(second.subject).toBe(subject);
      expect(second.getExtension(x509.KeyUsagesExtension)?.usages).toBe(keyUsages);
      expect(second.getExtension(x509.ExtendedKeyUsageExtension)?.usages).toEqual(extended);
      expect(certificate.notAfter).toBe(MADE_AT + hours * HOUR);
    });
  }

  it('put the roles of a Talos admin certificate in one DER-sorted set of subject organizations, as Go does', async () => {
    const profile = talosAdminProfile({ now: MADE_AT, roles: ['os:reader', 'os:operator', 'os:admin', 'os:backup'] });

    const { certificate } = await issueLeaf(await aCa('talos'), profile);

    expect(new x509.X509Certificate(certificate.pem).subjectName.toJSON()).toEqual([
      { O: ['os:admin', 'os:backup', 'os:reader', 'os:operator'] },
    ]);
  });

  it('sort a UTF8String role before a PrintableString role of the same length in the subject', async () => {
    const { certificate } = await issueLeaf(
      await aCa('talos'),
      talosAdminProfile({ now: MADE_AT, roles: ['b-', 'z_'] }),
    );

    expect(new x509.X509Certificate(certificate.pem).subjectName.toJSON()).toEqual([{ O: ['z_', 'b-'] }]);
  });
});
