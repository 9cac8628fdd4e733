import { chmodSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { issueLeaf, talosAdminProfile } from '../../../pkg/pki/index.ts';
import { parseTalosconfig, writeTalosconfig } from '../../../pkg/talos/index.ts';
import { aCaCluster } from './ca-cluster.ts';
import { exited } from './cli-cluster.ts';

it("an import reaches Kubernetes through the proxy of this cluster's kubeconfig", async () => {
  const cluster = await aCaCluster(1, {}, { env: { KUBECONFIG: 'other:mine' } });
  const { kubernetes, etcd } = cluster.world.bundle;
  for (const [name, ca] of Object.entries({ other: etcd, mine: kubernetes })) {
    const entry = {
      server: `https://${cluster.world.planes()[0].address}:6443`,
      'certificate-authority-data': btoa(ca.certificate.pem),
      'proxy-url': `socks5://${name}.example:1080`,
    };
    writeFileSync(join(cluster.path, name), JSON.stringify({ clusters: [{ name, cluster: entry }] }));
  }
  const [real, proxies] = [cluster.connect(), new Set()];
  const kube = (options) => proxies.add(options.proxy) && real.kube(options);

  exited(await cluster.ichor('cluster import --talosconfig talosconfig --dir new', { ...real, kube }));

  expect([...proxies]).toEqual(['socks5://mine.example:1080']);
});

it('the plan and the summary warn a talm project against another decrypt', async () => {
  const cluster = await aCaCluster(1);
  writeFileSync(join(cluster.path, 'secrets.encrypted.yaml'), 'trustdinfo:\n  token: ENC[AGE,data:AAAA]\ncerts: {}\n');

  const said = exited(await cluster.run('cluster rotate --only talos-token --yes'));

  expect(said).toMatch(
    /Will be stale.*encrypted.yaml.*before you decrypt.*Now stale.*encrypted.yaml.*before you decrypt/s,
  );
});

it.each(['cluster status', 'cluster import --talosconfig talosconfig --secrets secrets.yaml --dir new'])(
  '%s recognises an Ansible Vault file',
  async (line) => {
    const cluster = await aCaCluster(1);
    writeFileSync(join(cluster.path, 'secrets.yaml'), '$ANSIBLE_VAULT;1.2;AES256;prod\n3132\n3334\n');

    expect((await cluster.run(line)).stderr).toContain('ansible-vault view');
  },
);

it('a Talos certificate that also has the server usage is replaced once', async () => {
  const { world, path, read, run } = await aCaCluster(1);
  const config = parseTalosconfig(read('talosconfig'), 'talosconfig');
  const profile = { ...talosAdminProfile({ now: world.clock.now() }), usages: ['server', 'client'] };
  const home = { ...config.contexts.home, credentials: await issueLeaf(world.bundle.talos, profile) };
  writeFileSync(join(path, 'talosconfig'), writeTalosconfig({ ...config, contexts: { home } }));

  expect(exited(await run('cluster credentials'))).toMatch(/Issued an admin certificate.*sole usage/);
  expect(exited(await run('cluster credentials'))).not.toContain('sole usage');
});

it('an export to a pipe holds no note about the directory', async () => {
  const { path, run } = await aCaCluster(1);
  exited(await run('cluster rotate --only talos-token --yes'));
  chmodSync(join(path, 'audit.jsonl'), 0o644);

  const exported = await run('cluster bundle-export --format changed-fields --to -');

  expect(exited(exported).includes('note:')).toBe(false);
  expect(exported.stderr).toContain('changed the mode');
});
