import { describe, expect, it } from 'vitest';
import { aBundleDocument, aNewCa } from '../../test/builders/bundle.ts';
import { createServiceAccountKey, Secret } from '../pki/index.ts';
import { openBundle } from './document.ts';
import { backupKey, bundleFingerprint, exportFingerprint, sealingKey } from './fingerprint.ts';

describe('bundle and export fingerprints', () => {
  // The expected values were computed from the fixture's certificates with openssl and sha256sum.
  it('match the known values for the fixture', async () => {
    const { bundle } = await aBundleDocument();

    expect(bundleFingerprint(bundle)).toBe('b59cc3c9a2cf53b5e65e045c45c922394e8700d89dfc63e6a2376a553beae345');
    expect(exportFingerprint(bundle)).toBe('d1b1e03fa0ef19f1af1cdafec5743d875e6e3dd8d804940ebef8a7be63be97ca');
  });

  it('both change with the Talos or Kubernetes CA, but only the export fingerprint changes with the etcd or aggregator CA', async () => {
    const document = await aBundleDocument();
    const before = [bundleFingerprint(document.bundle), exportFingerprint(document.bundle)];
    const after = (replaced: typeof document) => [
      bundleFingerprint(replaced.bundle),
      exportFingerprint(replaced.bundle),
    ];
    const moved = (replaced: typeof document) =>
      after(replaced).map((fingerprint, index) => fingerprint !== before[index]);

    expect(moved(document.replace({ talos: await aNewCa('talos') }))).toEqual([true, true]);
    expect(moved(document.replace({ kubernetes: await aNewCa('kubernetes') }))).toEqual([true, true]);
    expect(moved(document.replace({ etcd: await aNewCa('etcd') }))).toEqual([false, true]);
    expect(moved(document.replace({ 'kubernetes-aggregator': await aNewCa('kubernetes-aggregator') }))).toEqual([
      false,
      true,
    ]);
    expect(
      moved(document.replace({ 'service-account': await createServiceAccountKey({ algorithm: 'ecdsa-p256' }) })),
    ).toEqual([false, false]);
  });
});

describe('the backup encryption key derived from a bundle', () => {
  // The expected key was computed with Python's hmac: HKDF-SHA256 (RFC 5869) over the 32 bytes 00 to 1f.
  it('matches the test vector for a fixed cluster ID and secret', () => {
    const key = backupKey({
      clusterId: 'ichor-test-vector',
      clusterSecret: Secret.of('cluster-secret', 'AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8='),
    });

    expect(key.expose()).toBe('f0070e9ae27f057bfca70c5834f2ed74c0f0c338dc4ba1add7ea192f22020aa7');
  });

  it('stays the same when all four CAs are replaced', async () => {
    const document = await aBundleDocument();
    const replaced = document.replace({
      talos: await aNewCa('talos'),
      kubernetes: await aNewCa('kubernetes'),
      etcd: await aNewCa('etcd'),
      'kubernetes-aggregator': await aNewCa('kubernetes-aggregator'),
    });

    const { bundle } = await openBundle(await replaced.write(), { path: 'secrets.yaml' });

    expect(backupKey(bundle).equals(backupKey(document.bundle))).toBe(true);
  });
});

describe('the key for new backups and archives', () => {
  const identity = (secret: string) => ({ clusterId: 'homelab', clusterSecret: Secret.of('cluster-secret', secret) });

  it.each([
    'changeme',
    'a long sentence that has more than thirty-two bytes when it is decoded',
    `${'A'.repeat(43)}=`,
    `${'changeme'.repeat(6).slice(0, 43)}=`,
    btoa('my-quick-brown-homelab-jumps-32!'),
  ])('does not exist for the cluster secret %s', (secret) => {
    expect(sealingKey(identity(secret))).toBeUndefined();
  });

  it('is the backup key for a generated secret, however its base64 is written', () => {
    const secret = 'Th+SlSNr4aG/bjUTyHHVZOztL0zWG9M0+y1nzGgZJ38=';
    for (const text of [secret, `${secret}\n`, Buffer.from(secret, 'base64').toString('base64url')])
      expect(sealingKey(identity(text))?.expose()).toBe(backupKey(identity(secret)).expose());
  });
});
