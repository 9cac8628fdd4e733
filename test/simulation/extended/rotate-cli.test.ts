import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { CA_TARGETS, JOIN_TARGETS, KEY_TARGETS, TARGETS } from '../../../api/v1alpha1/index.ts';
import { hasBootstrapSecret } from '../../../internal/simulator/bootstrap-tokens.ts';
import { storeConfiguration } from '../../../internal/simulator/index.ts';
import { joinSecretsOf, openBundle } from '../../../pkg/bundle/index.ts';
import { joinFingerprints } from '../../../pkg/pki/index.ts';
import { aCluster, CHECK, exited, failedChecksOf, mint } from '../sample/cli-cluster.ts';
import { giveWebARole } from '../sample/web-role.ts';

const OLD = joinSecretsOf(mint.bundle().bundle);

async function joinInBundle({ read }) {
  const { bundle } = await openBundle(Buffer.from(read('secrets.yaml')), { path: 'secrets.yaml' });
  return joinFingerprints(joinSecretsOf(bundle));
}

async function expectNewJoinSecrets(cluster, exposed = []) {
  const now = await joinInBundle(cluster);
  for (const target of JOIN_TARGETS) expect(now[target], target).not.toBe(joinFingerprints(OLD)[target]);
  for (const machine of cluster.world.machines()) expect(machine.join.fingerprints, machine.name).toEqual(now);
  expect(hasBootstrapSecret(cluster.world, OLD.bootstrapToken.expose())).toBe(false);
  expect(readdirSync(cluster.path, { recursive: true }).filter((name) => /rotation\.yaml|previous/.test(name))).toEqual(
    [],
  );
  const status = exited(await cluster.ichor('cluster status'));
  for (const target of TARGETS) expect(status).toMatch(new RegExp(`^${target} +[0-9a-f]{16} `, 'm'));
  for (const target of JOIN_TARGETS) expect(status).toContain(now[target].slice(0, 16));
  expect(failedChecksOf(await cluster.ichor(CHECK))).toEqual({ exposed, others: [] });
}

function effects({ read }, name) {
  const entries = read('audit.jsonl')
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
  return entries.filter(({ effect, phase }) => phase === 'before' && name.test(effect));
}

describe('ichor cluster rotate', () => {
  it('needs one apply for each node when it replaces only the join secrets', async () => {
    const cluster = await aCluster(3, { workers: 2 });

    const output = exited(await cluster.ichor(`cluster rotate --only ${JOIN_TARGETS.join()} --yes`));

    expect(output).toMatch(/Talos join token.* replaced\.\n.*\nEvery old value is refused/);
    expect(output).toMatch(/Not rotated: .*etcd,/);
    expect(effects(cluster, /^apply-/).map(({ machine }) => machine)).toEqual(['cp1', 'w1', 'w2', 'cp2', 'cp3']);
    await expectNewJoinSecrets(cluster);
  });

  it.each(['rotate --only kubernetes', 'rotate-ca --ca kubernetes'])(
    'neither asks for nor stores a restart policy (command: %s)',
    async (line) => {
      const cluster = await aCluster(1, { workers: 1 }, { answers: [true, false] });

      const { questions } = await cluster.ichor(`cluster ${line} --settle 1s`);

      expect(questions.join()).not.toContain('workloads');
      const [file] = readdirSync(join(cluster.path, 'operations')).filter((name) => name.endsWith('.yaml'));
      expect(cluster.read(`operations/${file}`)).not.toContain('restartWorkloads');
    },
  );

  it('keeps the new join secrets, and rolls the keys back, when it is aborted', async () => {
    const cluster = await aCluster(1, { workers: 1 });
    const keys = (text) => text.match(/^\s*(crt|key|secretboxencryptionsecret): .*/gm);
    const before = keys(cluster.read('secrets.yaml'));
    exited(
      await cluster.ichor(
        'cluster rotate --only etcd-encryption,talos-token,bootstrap-token,cluster-identity --compromised --await-approval --yes',
      ),
      'handoff',
    );

    exited(await cluster.ichor('operation abort --yes'));

    expect(keys(cluster.read('secrets.yaml'))).toEqual(before);
    await expectNewJoinSecrets(cluster, [...CA_TARGETS, ...KEY_TARGETS]);
  });

  it('sends no new secret to a node that appears after a leak until the user approves it', async () => {
    const cluster = await aCluster(1, { workers: 1 });
    const rotate = 'cluster rotate --only etcd-encryption,talos-token --compromised --yes';
    exited(await cluster.ichor(`${rotate} --await-approval`), 'handoff');
    const [file] = readdirSync(join(cluster.path, 'operations')).filter((name) => name.endsWith('.yaml'));
    const path = join(cluster.path, 'operations', file);
    writeFileSync(path, readFileSync(path, 'utf8').replace(/(name: w1\s+address: ).*/, '$110.9.9.9'));

    expect(exited(await cluster.ichor('operation explain'))).toMatch(/NodeNotApproved[\s\S]*w1 \(/);
    exited(await cluster.ichor(`${rotate} --approve --approve-node w1`));
  });

  it('refuses --all at once if one secret cannot be rotated, and lists those that can', async () => {
    const { ichor, path } = await aCluster(2);

    const run = await ichor('cluster rotate --all --yes');

    exited(run, 'refused');
    expect(run.stderr).toContain('cannot rotate etcd: there are 2 control planes');
    expect(run.stderr).toContain(`--only ${TARGETS.filter((target) => target !== 'etcd').join()}`);
    expect(readdirSync(path).filter((name) => /rotation/.test(name))).toEqual([]);
  });

  it('prints only the parts of the plan that apply to this cluster, unless --verbose is given', async () => {
    const { ichor } = await aCluster(3, { workers: 1 });

    const plan = exited(await ichor('cluster rotate --all --compromised --dry-run'));
    const verbose = exited(await ichor('cluster rotate --all --compromised --dry-run --verbose'));

    expect(plan).toMatch(
      /Point of no return: Issuing.*all but talos-token.*6 to 9 reboots.*Who is cut off:.*is yours:/s,
    );
    expect(plan).not.toMatch(/talos\.dev|PodDisruptionBudget|metrics-server/);
    expect(verbose).toMatch(/talos\.dev.*PodDisruptionBudget/s);
    expect(verbose.match(/Point of no return|no reboot|No node reboots/g)).toEqual(['Point of no return']);
  });

  it('resumes a rotation that rotate-key started, but refuses if other secrets are requested', async () => {
    const { ichor } = await aCluster(1);
    exited(await ichor('cluster rotate-key --await-approval --yes'), 'handoff');

    exited(await ichor('cluster rotate --only talos-token --yes'), 'refused');
    expect(exited(await ichor('cluster rotate --approve'))).toContain('The encryption key was replaced.');
  });

  it('changes nothing in a dry run', async () => {
    const cluster = await aCluster(1, { workers: 1 });
    const configs = () => cluster.world.machines().map(({ config }) => config);
    const before = configs();

    const output = exited(await cluster.ichor('cluster rotate --all --drain never --dry-run'));

    expect(output).not.toContain('has no effect');
    expect(output).toContain('Do not reboot a worker during Accepting');
    expect(output).toContain('the nodes accept all 13 configs');
    expect(configs()).toEqual(before);
  });

  it.each([
    ['', 'choose the secrets to rotate with --all, --only or --to'],
    [' --only token', 'unknown secret "token"'],
    [' --all --only talos', 'cannot be combined'],
    [' --all --compromised --retain-keys 1', '--compromised cannot be combined with --retain-keys'],
    [' --only talos --provider aescbc', 'names neither key'],
  ])('exits with a usage error for missing or invalid flags: "ichor cluster rotate%s"', async (flags, message) => {
    const run = await (await aCluster(1)).ichor(`cluster rotate${flags}`);

    exited(run, 'usage');
    expect(run.stderr).toContain(message);
  });
});

describe('a rotation of the service-account key before Talos 1.14', () => {
  const OLD_TALOS = { talosVersion: '1.13.9', shape: 'legacy' };

  it.each(['--only service-account', '--all --compromised'])('is refused with the flags %s', async (targets) => {
    const cluster = await aCluster(1, OLD_TALOS);

    const result = await cluster.ichor(`cluster rotate ${targets} --yes`);

    exited(result, 'refused');
    expect(result.stderr).toContain('--only service-account --compromised replaces that key with an outage');
    expect(result.stderr).not.toMatch(/use --only \S*service-account/);
  });

  it('is allowed on its own after a leak, and takes one apply for each control plane', async () => {
    const cluster = await aCluster(3, OLD_TALOS);
    const rotate = 'cluster rotate --only service-account --compromised --yes';
    const plan = exited(await cluster.ichor(`${rotate} --dry-run`));
    expect(plan).toMatch(/invalidates every token.*About 3 min.*restarts: 3 times.*there is an outage/s);
    expect(plan).not.toMatch(/Do not roll back|for reading/);

    await cluster.interrupted(
      rotate,
      (_node, call) => call === 'NO_REBOOT' && effects(cluster, /^apply-/).length === 2,
    );
    const output = exited(await cluster.ichor(rotate));

    expect(output).toMatch(/service-account key.* replaced\.\n.*\nEvery old value is refused/);
    expect(effects(cluster, /^apply-/)).toHaveLength(4);
    const { bundle } = await openBundle(Buffer.from(cluster.read('secrets.yaml')), { path: 'secrets.yaml' });
    expect(bundle.serviceAccount.fingerprint).not.toBe(mint.bundle().bundle.serviceAccount.fingerprint);
    for (const { plane } of cluster.world.planes())
      expect(plane.apiServer.tokenKeys).toMatchObject({ issuer: bundle.serviceAccount.fingerprint, accepted: [] });
  });

  const SWAP = 'cluster rotate --only service-account --compromised --yes';

  it('replaces pods that crash on a 401 without waiting, although their disruption budget is used up', async () => {
    const cluster = await aCluster(1, { ...OLD_TALOS, talosVersion: '1.9.6', workers: 1 });
    const { clock, kubernetes } = cluster.world;
    for (const each of kubernetes.workloads.deployments) each.exitsOn401 = true;
    const startedAt = clock.now();

    const output = exited(await cluster.ichor(SWAP));

    expect(clock.now() - startedAt).toBeLessThan(300_000);
    expect(effects(cluster, /^restart-workload/)).toHaveLength(3);
    expect(output).toContain('Workloads: 3 working.');
    await cluster.sleep(30_000);
    expect(kubernetes.workloads.pods.filter((pod) => pod.failedAt || pod.startedAt < startedAt)).toEqual([]);
  });

  it.each([
    ['', /# default\/Deployment\/web \(PodDisruptionBudget web/],
    [' --restart-policy never', /daemonset\/kube-proxy.*Workloads: 3 unknown.*web.*coredns/s],
  ])('names the workloads that it did not restart%s', async (flags, named) => {
    const cluster = await aCluster(1, { ...OLD_TALOS, workers: 1 });
    cluster.world.kubernetes.workloads.deployments.find(({ name }) => name === 'web').minAvailable = 2;
    giveWebARole(cluster.world);

    expect(exited(await cluster.ichor(SWAP + flags))).toMatch(named);
  });
});

describe('ichor config apply after a rotation of the encryption and service-account keys', () => {
  async function rotatedThenStale(controlPlanes, edit = (config) => config) {
    const cluster = await aCluster(controlPlanes);
    const [node] = cluster.world.planes();
    const stale = edit(node.config);
    exited(await cluster.ichor('cluster rotate-key --all --yes --settle 1s'));
    const rotated = node.config;
    storeConfiguration(cluster.world, node, stale, { staged: false });
    await cluster.sleep(120_000);
    return { cluster, node, stale, rotated };
  }

  it('restores the new keys on a control plane that got a stale config', async () => {
    const { cluster, node, stale, rotated } = await rotatedThenStale(3);

    exited(await cluster.ichor('config apply --yes'));

    expect(node.config).toBe(rotated);
    exited(await cluster.ichor('cluster status --check --expiry-days 0'));

    // talosctl 1.14 generates no identity provider, and a repair must not add one.
    const withoutIdentity = (config) => config.replace(/ +- identity: \{\}\n/, '');
    storeConfiguration(cluster.world, node, withoutIdentity(stale), { staged: false });
    await cluster.sleep(120_000);
    exited(await cluster.ichor('config apply --yes'));
    expect(node.config).toBe(withoutIdentity(rotated));
  });

  const withUnknownKey = (config) =>
    config.replace(mint.bundle().bundle.secretboxEncryptionSecret.expose(), btoa('k'.repeat(32)));

  it.each([
    ["no control plane has the bundle's etcd-encryption key", undefined],
    ['hold different secrets (etcd-encryption), and Ichor cannot tell which are newer', withUnknownKey],
  ])('refuses an unsafe repair and changes nothing: %s', async (problem, edit) => {
    const { cluster, node, stale } = await rotatedThenStale(1, edit);

    const result = await cluster.ichor('config apply --yes');

    exited(result, 'refused');
    expect(result.stderr).toContain(problem);
    expect(node.config).toBe(stale);
  });
});
