import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { storageKeysOf } from '../../../internal/simulator/encryption.ts';
import {
  createMint,
  storeConfiguration,
  unreadableObjects,
  writeConfiguration,
} from '../../../internal/simulator/index.ts';
import { readJoinSecrets, readMachineConfig } from '../../../pkg/machineconfig/index.ts';
import { createServiceAccountKey } from '../../../pkg/pki/index.ts';
import { bundleText } from '../../builders/own-bundle.ts';
import { aSimulatedCluster, exited, relabelObjects } from '../../builders/simulated-cli.ts';

const mint = await createMint(2);
const { bundle } = mint.bundle();

/** A control plane and a worker whose owner has edited their configs. */
async function aClusterWith(
  edit: (config: string, node: string) => string,
  label = { provider: 'secretbox', name: 'key2' },
) {
  const cluster = await aSimulatedCluster(mint, 1, 1);
  const { world } = cluster;
  relabelObjects(world, label);
  for (const node of world.machines()) storeConfiguration(world, node, edit(node.config, node.name), { staged: false });
  await cluster.sleep(120_000);
  return { ...cluster, configs: () => world.machines().map(({ config }) => config) };
}

describe('a cluster with older or custom settings', () => {
  it('can be imported and rotated if it has an aesgcm key and no cluster identity', async () => {
    const aesgcm = `- aesgcm: {keys: [{name: mine, secret: ${btoa('m'.repeat(32))}}]}`;
    const { ichor, world, read, configs } = await aClusterWith((config) =>
      config
        .replace(/^( +)- secretbox:/m, `$1${aesgcm}\n$&`)
        .replace(/---\napiVersion: v1alpha1\nkind: DiscoveryIdentityConfig\n.*\n.*\n/, ''),
    );

    expect(exited(await ichor('cluster import --dir new --talosconfig talosconfig'))).toContain('has no cluster.id');
    expect(read('new/documents/encryption-patch.yaml')).toContain(btoa('m'.repeat(32)));
    exited(await ichor('cluster status --dir new --check'));
    exited(await ichor('cluster rotate --dir new --only etcd-encryption,cluster-identity --yes --settle 1s'));

    expect(configs().join()).not.toContain(btoa('m'.repeat(32)));
    expect(configs().map((config) => readJoinSecrets(config).clusterIdentity)).toEqual([undefined, undefined]);
    expect(world.planes().flatMap((plane) => unreadableObjects(world, plane))).toEqual([]);
    exited(await ichor('cluster status --dir new --check'));
  });

  it('keeps the custom name of its encryption key in a rotation, and Ichor advises keeping the config patch', async () => {
    const { ichor, world, read, configs } = await aClusterWith((config) => config.replace('name: key2', 'name: key1'), {
      provider: 'secretbox',
      name: 'key1',
    });
    exited(await ichor('cluster status --check --expiry-days 0'));

    const output = exited(await ichor('cluster rotate --only etcd-encryption --yes --settle 1s'));

    const [, secret] = /secretboxencryptionsecret: (\S+)/.exec(read('secrets.yaml')) ?? [];
    expect(storageKeysOf(configs()[0])).toEqual([{ provider: 'secretbox', name: 'key1', secret }]);
    expect(world.planes().flatMap((plane) => unreadableObjects(world, plane))).toEqual([]);
    expect(output).toContain("keep the patch. In it, set the secret of secretbox:key1 to the new bundle's secretbox");
    exited(await ichor('cluster status --check --expiry-days 0'));
  });

  it('keeps using the aescbc fields of Talos 1.2, in the config and the bundle, when its key is rotated', async () => {
    const old = bundle.secretboxEncryptionSecret?.expose();
    const { ichor, path, read, configs } = await aClusterWith(
      (_, hostname) =>
        writeConfiguration({
          role: hostname === 'cp1' ? 'controlplane' : 'worker',
          shape: 'legacy',
          bundle,
          hostname,
        }).replace('secretboxEnc', 'aescbcEnc'),
      { provider: 'aescbc', name: 'key1' },
    );
    exited(await ichor('cluster import --dir new --talosconfig talosconfig'));

    const output = exited(await ichor('cluster rotate --dir new --only etcd-encryption --yes --settle 1s'));

    const [, secret] = /aescbcencryptionsecret: (\S+)/.exec(read('new/secrets.yaml')) ?? [];
    expect(secret).not.toBe(old);
    expect(configs()[0]).toContain(`aescbcEncryptionSecret: ${secret}`);
    expect(configs()[0] + read('new/secrets.yaml')).not.toMatch(/secretbox/i);
    expect(readdirSync(join(path, 'new', 'documents'))).not.toContain('encryption-patch.yaml');
    expect(output).toContain('--provider secretbox');
    exited(await ichor('cluster status --dir new --check'));
  });

  it("does not wait after a leak for a JWKS to be published at a control plane's own address", async () => {
    const { ichor, world } = await aClusterWith((config) => config);
    const plane = world.planes()[0];
    const moved = plane.config.replace(/issuerURL: .*/, `issuerURL: https://${plane.address}:6443`);
    expect(moved).not.toBe(plane.config);
    storeConfiguration(world, plane, moved, { staged: false });
    await world.clock.run(world.clock.sleep(120_000));

    const output = exited(await ichor('cluster rotate --only service-account --compromised --yes --settle 1s'));

    expect(output).not.toMatch(/external issuer|publish the JWKS/i);
  });

  it('has a status that names a CA which only a node trusts, and that passes its check', async () => {
    const { certificate } = mint.ca('talos', 1);
    const accepted = `$&    acceptedCAs:\n        - crt: ${btoa(certificate.pem)}\n`;
    const { ichor } = await aClusterWith((config, node) =>
      node === 'cp1' ? config.replace('    certSANs: []\n', accepted) : config,
    );

    expect(exited(await ichor('cluster status --check')).match(/^Also trusted.*?,/gm)).toEqual([
      `Also trusted by cp1: the talos CA ${certificate.fingerprint.slice(0, 16)},`,
    ]);
  });

  it('still accepts the CAs and keys that its owner had added, and no others, after an abort', async () => {
    const [talos, kubernetes] = [mint.ca('talos', 1), mint.ca('kubernetes', 1)];
    const serviceAccount = await createServiceAccountKey({ algorithm: 'ecdsa-p256' });
    const { ichor, path, configs } = await aClusterWith((config, node) =>
      node === 'cp1'
        ? config
            .replace('    certSANs: []\n', `$&    acceptedCAs:\n        - crt: ${btoa(talos.certificate.pem)}\n`)
            .replace(
              /^ +issuerURL: .*\n/m,
              `$&accepted:\n    publicKeys:\n        - ${JSON.stringify(serviceAccount.publicKey)}\n`,
            )
        : config,
    );
    writeFileSync(join(path, 'own.yaml'), bundleText({ ...bundle, talos, kubernetes, serviceAccount }));
    const before = configs();

    exited(await ichor('cluster rotate --to own.yaml --yes --settle 1s'), 'handoff');
    expect(configs().map((config) => readMachineConfig(config).talos.accepted.length)).toEqual([1, 1]);
    exited(await ichor('operation abort --yes'));

    expect(configs()).toEqual(before);
    exited(await ichor('config apply --yes'));
    expect(configs()).toEqual(before);
    exited(await ichor('cluster status --check'));
  });

  it("cannot start a rotation that a node's config would block partway through", async () => {
    const kubernetes = mint.ca('kubernetes', 1);
    const { ichor, path, configs } = await aClusterWith((config, node) =>
      node === 'w1'
        ? config
            .replace('acceptedCAs:\n', `$&    - ${JSON.stringify(kubernetes.certificate.pem)}\n`)
            .replace(/^clusterSecret: .*\n/m, '')
        : config,
    );
    writeFileSync(join(path, 'own.yaml'), bundleText({ ...bundle, kubernetes }));
    const before = configs();

    for (const [options, cause] of [
      ['--to own.yaml', 'w1 lists the new kubernetes CA before the current one'],
      ['--only cluster-identity', 'needs both an ID and a secret'],
    ]) {
      expect(exited(await ichor(`cluster rotate ${options} --dry-run`), 'refused')).toMatch(
        new RegExp(`cannot start: .*${cause}`),
      );
      const start = await ichor(`cluster rotate ${options} --yes`);
      exited(start, 'refused');
      expect(start.stderr).toContain(cause);
    }

    expect(configs()).toEqual(before);
    expect(JSON.parse(exited(await ichor('operation list -o json')))).toEqual({ items: [] });
  });
});
