import { randomBytes } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { CA_TARGETS } from '../../api/v1alpha1/index.ts';
import { bundleFromParts, bundlePartsOf, caOf, secretsFingerprint } from '../../pkg/bundle/index.ts';
import { IDENTITY, readLayout, renderLayout } from '../../pkg/machineconfig/index.ts';
import { parseEncryptionKey, Secret } from '../../pkg/pki/index.ts';
import { writeConfiguration } from '../simulator/index.ts';
import { newBundle } from './blueprint.ts';
import { replaceKeys } from './replace-keys.ts';

const NOW = Date.UTC(2026, 10, 5, 12);
const DAY_MS = 86_400_000;
const OPTIONS = { now: NOW, talosVersion: '1.14.1' };
const real = await newBundle(NOW);

const configOf = ({ bundle }, shape: 'legacy' | 'typed' = 'typed') =>
  writeConfiguration({ role: 'controlplane', shape, bundle, hostname: 'alpha', endpoint: 'https://10.1.2.3:6443' });
const secretsIn = (config) => secretsFingerprint(bundleFromParts(bundlePartsOf(config, 'cp'), { path: 'cp' }).bundle);

describe("a rehearsal's own keys", () => {
  it('replace those of an encryption patch, alike on every node', async () => {
    const added = [16, 32].map((bytes) => randomBytes(bytes).toString('base64'));
    const [rule] = readLayout(configOf(real), 'cp');
    const ciphers = added.map((key, index) => parseEncryptionKey('aesgcm', `extra${index}`, key));
    const patched = renderLayout(
      configOf(real),
      [rule, { resources: ['configmaps'], ciphers: [...ciphers, IDENTITY] }],
      'cp',
    );

    const { document, configurations } = await replaceKeys(
      { document: real, configurations: [patched, patched] },
      OPTIONS,
    );

    for (const key of added) expect(configurations[0]).not.toContain(key);
    expect(configurations[1]).toBe(configurations[0]);
    expect(secretsIn(configurations[0])).toBe(secretsFingerprint(document.bundle));
    expect(readLayout(configurations[0], 'cp')[1].ciphers.map(({ name }) => name)).toEqual(['extra0', 'extra1', '']);
  });

  it.each(['legacy', 'typed'] as const)('replace a short identity only in its fields (%s)', async (shape) => {
    const short = { ...real.bundle, clusterId: 'alpha', clusterSecret: Secret.of('cluster-secret', 'machine') };
    const document = bundleFromParts(short, { path: 'secrets.yaml' });

    const copy = await replaceKeys({ document, configurations: [configOf(document, shape)] }, OPTIONS);

    expect(copy.configurations[0]).toMatch(/hostname: "?alpha/);
    expect(copy.document.bundle.clusterId).not.toBe('alpha');
    expect(secretsIn(copy.configurations[0])).toBe(secretsFingerprint(copy.document.bundle));
  });

  it.each(['legacy', 'typed'] as const)('replace keys that only the config has (%s)', async (shape) => {
    const other = { ...(await newBundle(NOW)).bundle, talos: real.bundle.talos };
    const config = configOf({ bundle: other }, shape);

    const { document, configurations } = await replaceKeys({ document: real, configurations: [config] }, OPTIONS);

    const { secretboxEncryptionSecret } = document.bundle;
    const parts = { ...bundlePartsOf(configurations[0], 'cp'), secretboxEncryptionSecret };
    expect(secretsFingerprint(bundleFromParts(parts, { path: 'cp' }).bundle)).toBe(secretsFingerprint(document.bundle));
    expect(configurations[0]).not.toContain(other.secretboxEncryptionSecret.expose());
  });

  it('expire when the real CAs do, also in the past', async () => {
    const days = { talos: 400, kubernetes: 99, etcd: 103, 'kubernetes-aggregator': 7000 };
    const document = await newBundle(NOW - 100 * DAY_MS, (target) => ({ validityMs: days[target] * DAY_MS }));

    const copy = await replaceKeys({ document, configurations: [configOf(document)] }, OPTIONS);

    const expiries = ({ bundle }) => CA_TARGETS.map((target) => caOf(bundle, target).certificate.notAfter);
    expect(expiries(copy.document)).toEqual(expiries(document));
  });
});
