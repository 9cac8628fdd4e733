import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, it } from 'vitest';
import { type BundleDocument, openBundle, type SecretsBundle } from '../../pkg/bundle/index.ts';
import { readMachineConfig } from '../../pkg/machineconfig/index.ts';
import { keyLabel } from '../../pkg/pki/index.ts';
import { aFolder } from '../../test/builders/cli.ts';
import { writeConfiguration } from '../simulator/index.ts';
import { addressesOf } from './addresses.ts';
import { newBlueprint, newBundle } from './blueprint.ts';
import { readRehearsal } from './rehearsal.ts';

const NOW = Date.UTC(2026, 10, 5, 12);

let real: BundleDocument;
beforeAll(async () => {
  real = await newBundle(NOW);
});

type Shape = 'legacy' | 'typed';

async function writeCluster(
  directory: string,
  machines: Readonly<Record<string, string>>,
  shape: Shape,
): Promise<void> {
  writeFileSync(join(directory, 'secrets.yaml'), await real.write());
  for (const [file, hostname] of Object.entries(machines)) {
    const role = file.startsWith('w') ? 'worker' : 'controlplane';
    const text = writeConfiguration({ role, shape, bundle: real.bundle, hostname, endpoint: 'https://10.1.2.3:6443' });
    writeFileSync(
      join(directory, file),
      hostname === '' ? (text.split('---\napiVersion: v1alpha1\nkind: HostnameConfig')[0] ?? '') : text,
    );
  }
}

const wanted = (controlPlanes: number, workers: number, talosVersion = '1.14.1') => ({
  controlPlanes,
  workers,
  talosVersion,
  addresses: addressesOf(1),
  now: NOW,
});

/** The secret values of a bundle, in the forms in which they could appear in a config. */
function secretsOf(bundle: SecretsBundle): string[] {
  const keys = [bundle.talos.key, bundle.kubernetes.key, bundle.etcd.key, bundle.aggregator.key];
  const pems = [...keys, bundle.serviceAccount.privateKey].map((key) => key.expose());
  return [
    ...pems.map((pem) => Buffer.from(pem).toString('base64')),
    ...pems.map((pem) => pem.split('\n')[1] ?? ''),
    bundle.clusterSecret.expose(),
    bundle.bootstrapToken.expose(),
    bundle.trustdToken.expose(),
    bundle.secretboxEncryptionSecret?.expose() ?? '',
  ].filter((secret) => secret !== '');
}

describe('building a rehearsal lab from the files of a real cluster', () => {
  it('creates one node for each machine config, named after its hostname', async () => {
    using folder = aFolder();
    await writeCluster(
      folder.path,
      { 'a.yaml': 'alpha', 'b.yaml': 'beta', 'c.yaml': 'gamma', 'w.yaml': 'worky' },
      'typed',
    );

    const rehearsal = await readRehearsal({ from: folder.path, replaceKeys: false, credentials: {} });
    const { placements } = await rehearsal.blueprint(wanted(rehearsal.controlPlanes, rehearsal.workers));

    assert.deepEqual(
      placements.map(({ name, role }) => `${name} ${role}`),
      ['alpha controlplane', 'beta controlplane', 'gamma controlplane', 'worky worker'],
    );
  });

  it('assumes three control planes and one worker if the configs have no hostname', async () => {
    using folder = aFolder();
    await writeCluster(folder.path, { 'controlplane.yaml': '', 'worker.yaml': '' }, 'typed');

    const { controlPlanes, workers } = await readRehearsal({ from: folder.path, replaceKeys: false, credentials: {} });

    assert.deepEqual([controlPlanes, workers], [3, 1]);
  });

  it('takes the nodes and Talos version from the running cluster if the only configs are controlplane.yaml and worker.yaml', async () => {
    using folder = aFolder();
    const config = writeConfiguration({ role: 'controlplane', shape: 'legacy', bundle: real.bundle, hostname: 'solo' });
    const liveNodes = async () => [{ name: 'solo', config, talosVersion: 'v1.12.3' }];
    await writeCluster(folder.path, { 'controlplane.yaml': '', 'worker.yaml': '' }, 'typed');

    const { blueprint, ...found } = await readRehearsal({
      from: folder.path,
      replaceKeys: false,
      credentials: {},
      liveNodes,
    });

    assert.deepEqual(found, { controlPlanes: 1, workers: 0, topology: 'cluster', talosVersion: 'v1.12.3' });
    assert.equal((await blueprint(wanted(1, 0, '1.12.3'))).placements[0]?.name, 'solo');
  });

  it('copies configs byte for byte, except for the cluster endpoint', async () => {
    using folder = aFolder();
    await writeCluster(folder.path, { 'cp.yaml': 'alpha' }, 'legacy');

    const rehearsal = await readRehearsal({ from: folder.path, replaceKeys: false, credentials: {} });
    const { placements, bundle } = await rehearsal.blueprint(wanted(1, 0, '1.12.0'));

    const original = readFileSync(join(folder.path, 'cp.yaml'), 'utf8');
    assert.equal(placements[0]?.config, original.replaceAll('https://10.1.2.3:6443', 'https://127.77.1.10:6443'));
    assert.deepEqual(Buffer.from(await bundle.write()), readFileSync(join(folder.path, 'secrets.yaml')));
  });

  it('generates machine configs when given only a secrets.yaml', async () => {
    using folder = aFolder();
    await writeCluster(folder.path, {}, 'typed');

    const rehearsal = await readRehearsal({
      from: join(folder.path, 'secrets.yaml'),
      replaceKeys: false,
      credentials: {},
    });
    const { placements } = await rehearsal.blueprint(wanted(1, 1));

    assert.deepEqual(
      placements.map(({ name }) => name),
      ['cp1', 'w1'],
    );
    assert.equal(
      readMachineConfig(placements[0]?.config ?? '', 'cp1').talos.issuing?.fingerprint,
      real.bundle.talos.certificate.fingerprint,
    );
  });

  it.each(['legacy', 'typed'] as const)(
    'replaces every secret of the real cluster when replaceKeys is set (%s config)',
    async (shape) => {
      using folder = aFolder();
      await writeCluster(folder.path, { 'cp.yaml': 'alpha', 'w.yaml': 'worky' }, shape);
      const options = wanted(1, 1, shape === 'typed' ? '1.14.1' : '1.12.0');

      const rehearsal = await readRehearsal({ from: folder.path, replaceKeys: true, credentials: {} });
      const { placements, bundle } = await rehearsal.blueprint(options);

      const texts = [...placements.map(({ config }) => config), Buffer.from(await bundle.write()).toString()];
      for (const secret of secretsOf(real.bundle))
        for (const text of texts) assert.ok(!text.includes(secret), 'a secret of the real cluster stays');
      const { bundle: written } = await openBundle(await bundle.write(), { path: 'secrets.yaml' });
      for (const { config } of placements) {
        const view = readMachineConfig(config, 'copy');
        assert.equal(
          (view.talos.issuing ?? view.talos.accepted[0])?.fingerprint,
          written.talos.certificate.fingerprint,
        );
        assert.deepEqual(view.problems, []);
        assert.ok(config.includes('# kept by hand: do not lose this line'));
      }
    },
  );

  it("keeps the type and label of each CA's key when replaceKeys is set", async () => {
    using folder = aFolder();
    const keys = {
      talos: { algorithm: 'ml-dsa-44', keyLabel: 'PRIVATE KEY' },
      kubernetes: { algorithm: 'ecdsa-p384', keyLabel: 'EC PRIVATE KEY' },
      etcd: { algorithm: 'ecdsa-p521', keyLabel: 'PRIVATE KEY' },
      'kubernetes-aggregator': { algorithm: 'rsa-2048', keyLabel: 'RSA PRIVATE KEY' },
    } as const;
    const from = join(folder.path, 'secrets.yaml');
    writeFileSync(from, await (await newBundle(NOW, (target) => keys[target])).write());

    const rehearsal = await readRehearsal({ from, replaceKeys: true, credentials: {} });
    const { bundle } = (await rehearsal.blueprint(wanted(1, 1, '1.15.0'))).bundle;

    const cas = [bundle.talos, bundle.kubernetes, bundle.etcd, bundle.aggregator];
    assert.deepEqual(
      cas.map(({ certificate, key }) => ({ algorithm: certificate.algorithm, keyLabel: keyLabel(key) })),
      Object.values(keys),
    );
  });

  it('fails with replaceKeys if a config comment contains a private key of the real cluster', async () => {
    using folder = aFolder();
    await writeCluster(folder.path, { 'cp.yaml': 'alpha' }, 'typed');
    const path = join(folder.path, 'cp.yaml');
    const line = real.bundle.etcd.key.expose().split('\n')[1];
    writeFileSync(path, `# ${line}\n${readFileSync(path, 'utf8')}`);

    const rehearsal = await readRehearsal({ from: folder.path, replaceKeys: true, credentials: {} });

    await assert.rejects(rehearsal.blueprint(wanted(1, 0)), { kind: 'refused' });
  });

  it('refuses configs whose Talos CA differs from that of secrets.yaml', async () => {
    using folder = aFolder();
    await writeCluster(folder.path, { 'cp.yaml': 'alpha' }, 'typed');
    writeFileSync(join(folder.path, 'secrets.yaml'), await (await newBundle(NOW)).write());

    await assert.rejects(readRehearsal({ from: folder.path, replaceKeys: false, credentials: {} }), {
      kind: 'directory',
      message: /cp\.yaml has the Talos CA [0-9a-f]{16}, and .*secrets\.yaml has [0-9a-f]{16}; expected the same$/,
    });
  });

  it('refuses typed config documents for a Talos version that does not support them', async () => {
    using folder = aFolder();
    await writeCluster(folder.path, { 'cp.yaml': 'alpha' }, 'typed');
    const rehearsal = await readRehearsal({ from: folder.path, replaceKeys: false, credentials: {} });

    await assert.rejects(rehearsal.blueprint(wanted(1, 0, '1.12.0')), { kind: 'directory' });
  });

  it('fails if the source path does not exist, and says which files are expected there', async () => {
    await assert.rejects(readRehearsal({ from: '/nowhere/at/all', replaceKeys: false, credentials: {} }), {
      kind: 'directory',
      message:
        '/nowhere/at/all cannot be read; expected a directory with secrets.yaml and machine configurations, or a secrets.yaml',
    });
  });
});

it.each([
  ['1.14.1', ['ed25519', 'ecdsa-p256', 'ecdsa-p256', 'ecdsa-p256']],
  ['1.15.0', ['ecdsa-p384', 'ecdsa-p384', 'ecdsa-p384', 'ecdsa-p384']],
])('a new lab of Talos %s has the CAs %j', async (version, algorithms) => {
  const { talos, kubernetes, etcd, aggregator } = (await newBlueprint(wanted(1, 0, version))).bundle.bundle;

  assert.deepEqual(
    [talos, kubernetes, etcd, aggregator].map(({ certificate }) => certificate.algorithm),
    algorithms,
  );
});

it.each([
  ['cp1.yaml', 'typed'],
  ['cp1.yaml', 'legacy'],
  ['w1.yaml', 'typed'],
] as const)('names a redacted %s (%s), and how to go on', async (file, shape) => {
  using folder = aFolder();
  await writeCluster(folder.path, { 'cp1.yaml': 'cp1', 'w1.yaml': 'w1' }, shape);
  const path = join(folder.path, file);
  writeFileSync(path, readFileSync(path, 'utf8').replaceAll(/^( +(?:token|secret)): .+/gm, "$1: '******'"));

  await assert.rejects(readRehearsal({ from: folder.path, replaceKeys: true, credentials: {} }), {
    message: `${path} has redacted secrets, so no node can run it`,
    advice: 'Replace it with the original, or move it out of the directory.',
  });
});
