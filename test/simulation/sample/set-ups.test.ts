import { once } from 'node:events';
import { chmodSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { runCli } from '../../../internal/cli/run-cli.ts';
import { issueLeaf, talosAdminProfile } from '../../../pkg/pki/index.ts';
import { parseTalosconfig, writeTalosconfig } from '../../../pkg/talos/index.ts';
import { aCliEnvironment } from '../../builders/cli.ts';
import { createWitness } from '../journeys/witness.ts';
import { AUDIT_POLICY_FILE } from '../ports/quiet-logs.ts';
import { aCaCluster } from './ca-cluster.ts';
import { exited } from './cli-cluster.ts';

function withAuditLevel(real, level: string) {
  return (options) => {
    const client = real.talos(options);
    const readFile = async (path, call) =>
      path === AUDIT_POLICY_FILE ? Buffer.from(`rules: [{level: ${level}}]`) : client.readFile(path, call);
    return { ...client, readFile };
  };
}

it.each([
  ['Metadata', true],
  ['RequestResponse', false],
])('a dry run under the audit level %s asks for Secrets: %s', async (level, isAsked) => {
  const cluster = await aCaCluster(1);
  const real = cluster.connect();
  const paths = [];
  const talos = withAuditLevel(real, level);
  const kube = (options) => {
    const client = real.kube(options);
    return {
      ...client,
      request: (request) => paths.push(`${request.method} ${request.path}`) && client.request(request),
    };
  };

  for (const target of ['talos-token', 'etcd-encryption']) {
    paths.length = 0;
    const said = exited(await cluster.ichor(`cluster rotate --only ${target} --dry-run`, { ...real, talos, kube }));

    expect(
      paths.some((path) => /^(GET|PATCH|PUT) .*\/secrets/.test(path)),
      target,
    ).toBe(isAsked);
    expect(/into the audit log of cp1|could not search every Secret/.test(said), target).toBe(!isAsked);
  }
});

it.each([
  ['Request', 'kubernetes', true],
  ['Metadata', 'kubernetes', false],
  ['Request', 'etcd', false],
])(
  'register warns only of its own cluster that logs Secrets (%s, served under the %s CA)',
  async (level, name, warns) => {
    const cluster = await aCaCluster(1);
    const witness = createWitness(cluster.world);
    const [real, ca] = [witness.connect(), cluster.world.bundle[name]];
    const profile = { subject: { cn: 'management' }, usages: ['server'], ips: ['127.0.0.1'], validityMs: 3_600_000 };
    const { certificate, key } = await issueLeaf(ca, { ...profile, now: Date.now() });
    await using server = createServer({ cert: certificate.pem, key: key.expose() }, (_request, response) =>
      response.setHeader('content-type', 'application/json').end('{"metadata":{},"items":[]}'),
    ).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const entry = {
      server: `https://127.0.0.1:${server.address().port}`,
      'certificate-authority-data': btoa(ca.certificate.pem),
    };
    const config = {
      'current-context': 'm',
      contexts: [{ name: 'm', context: { cluster: 'm', user: 'm' } }],
      clusters: [{ name: 'm', cluster: entry }],
      users: [{ name: 'm', user: { token: 't' } }],
    };
    writeFileSync(join(cluster.path, 'management'), JSON.stringify(config));

    const connections = { ...real, talos: withAuditLevel(real, level) };
    const { environment, printed } = aCliEnvironment({ directory: cluster.path, answers: [false], connections });
    const args = ['cluster', 'register', '--kubeconfig', 'management'];
    const code = await witness.time.during(runCli(args, { ...environment, clock: witness.time.forUser() }));

    expect(exited({ code, ...printed }, 'declined').includes('into the audit log of cp1')).toBe(warns);
  },
);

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
