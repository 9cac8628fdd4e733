import { X509Certificate } from 'node:crypto';
import { beforeAll, describe, expect, it } from 'vitest';
import type { SecretsBundle } from '../../pkg/bundle/index.ts';
import { createCa, issueLeaf, talosAdminProfile, verifyChain } from '../../pkg/pki/index.ts';
import { aBundleDocument } from '../../test/builders/bundle.ts';
import { writeConfiguration } from '../simulator/index.ts';
import { createCertificates } from './certificates.ts';

const CP1 = { name: 'cp1', address: '127.9.0.1', role: 'controlplane' } as const;
const W1 = { name: 'w1', address: '127.9.0.2', role: 'worker' } as const;

describe('the certificates of a lab', () => {
  let bundle: SecretsBundle;

  beforeAll(async () => {
    ({ bundle } = await aBundleDocument());
  });

  const configurationOf = (machine: typeof CP1 | typeof W1, shape: 'typed' | 'legacy' = 'typed') =>
    writeConfiguration({
      role: machine.role,
      shape,
      bundle,
      hostname: machine.name,
      endpoint: 'https://10.9.8.7:6443',
    });

  async function learned(shape: 'typed' | 'legacy' = 'typed') {
    const certificates = createCertificates({ now: Date.now });
    await certificates.learn(CP1, configurationOf(CP1, shape));
    await certificates.learn(W1, configurationOf(W1, shape));
    return certificates;
  }

  it('are issued correctly when Kubernetes and etcd share one CA', async () => {
    const certificates = createCertificates({ now: Date.now });
    const shared = { ...bundle, etcd: bundle.kubernetes };
    await certificates.learn(CP1, writeConfiguration({ ...CP1, shape: 'typed', bundle: shared, hostname: 'cp1' }));

    const subjects = (['etcd-peer', 'kube-apiserver'] as const).map(
      (use) => certificates.leaf(CP1, use, bundle.kubernetes.certificate.fingerprint).certificate.subject,
    );

    expect(subjects).toEqual(['CN=cp1', expect.stringContaining('CN=kube-apiserver')]);
  });

  it('are reissued with the new IP when the address of a node changes', async () => {
    const certificates = await learned();
    await certificates.learn({ ...CP1, address: '127.9.0.9' }, configurationOf(CP1));

    for (const [use, ca] of [
      ['apid-server', bundle.talos],
      ['etcd-server', bundle.etcd],
      ['kube-apiserver', bundle.kubernetes],
    ] as const) {
      const { der } = certificates.leaf(CP1, use, ca.certificate.fingerprint).certificate;
      expect(new X509Certificate(der).checkIP('127.9.0.9'), use).toBe('127.9.0.9');
    }
  });

  it('are still issued by a CA that has expired, and no peer accepts them', async () => {
    const ca = bundle.kubernetes.certificate;
    const now = ca.notAfter + 1_000;
    const certificates = createCertificates({ now: () => now });
    await certificates.learn(CP1, configurationOf(CP1));

    const { certificate } = certificates.leaf(CP1, 'kube-apiserver', ca.fingerprint);

    expect(verifyChain(certificate, [ca], { now, usage: 'server' })).toMatchObject({ reason: 'expired' });
  });

  it.each(['typed', 'legacy'] as const)('are issued by the CAs in the machine config (%s)', async (shape) => {
    const certificates = await learned(shape);

    for (const [use, ca] of [
      ['apid-server', bundle.talos],
      ['trustd-server', bundle.talos],
      ['etcd-peer', bundle.etcd],
      ['kube-apiserver', bundle.kubernetes],
      ['front-proxy', bundle.aggregator],
    ] as const) {
      const leaf = certificates.leaf(CP1, use, ca.certificate.fingerprint);
      const usage = use === 'front-proxy' ? 'client' : 'server';
      expect(verifyChain(leaf.certificate, [ca.certificate], { now: Date.now(), usage })).toMatchObject({ ok: true });
      expect(certificates.issuerOf(leaf.certificate)).toBe(ca.certificate.fingerprint);
    }
  });

  it('are not reissued for a worker when its unchanged config is loaded a second time', async () => {
    const certificates = await learned();
    const { fingerprint } = bundle.talos.certificate;

    const leaf = certificates.leaf(W1, 'apid-server', fingerprint);
    await certificates.learn(W1, configurationOf(W1));

    expect(certificates.leaf(W1, 'apid-server', fingerprint)).toBe(leaf);
  });

  it("give apid's client the os:impersonator role", async () => {
    const certificates = await learned();

    const { certificate } = certificates.leaf(CP1, 'apid-client', bundle.talos.certificate.fingerprint);

    expect(certificate.subject).toBe('O=os:impersonator, CN=cp1');
  });

  it('are told apart from certificates issued by a foreign CA with the same name as the lab CA', async () => {
    const certificates = await learned();
    const foreign = await createCa('talos', { now: Date.now() });
    const ours = await issueLeaf(bundle.talos, talosAdminProfile({ now: Date.now() }));
    const theirs = await issueLeaf(foreign, talosAdminProfile({ now: Date.now() }));

    expect(certificates.issuerOf(ours.certificate)).toBe(bundle.talos.certificate.fingerprint);
    expect(certificates.issuerOf(theirs.certificate)).toBeUndefined();
  });

  it("cannot be issued if no config has the CA's key, and the error names the missing certificate", async () => {
    const certificates = createCertificates({ now: Date.now });
    await certificates.learn(W1, configurationOf(W1));
    const { fingerprint } = bundle.talos.certificate;

    expect(() => certificates.leaf(W1, 'apid-server', fingerprint)).toThrow(
      `CA ${fingerprint.slice(0, 16)} has no apid-server certificate of w1: no configuration of the lab holds its key`,
    );
    expect(certificates.ca(fingerprint)?.fingerprint).toBe(fingerprint);
  });
});
