import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { powerOff } from '../../../internal/simulator/index.ts';
import { runInProcess } from '../../builders/cli.ts';
import { aCluster, exited } from '../sample/cli-cluster.ts';
import { giveWebARole } from '../sample/web-role.ts';

describe('ichor cluster status --check', () => {
  it("fails if the bundle's encryption key differs from the nodes', even before any rotation", async () => {
    const { ichor, path, read } = await aCluster(1);
    exited(await ichor('cluster status --check --expiry-days 0'));
    const otherKey = Buffer.alloc(32, 7).toString('base64');
    writeFileSync(
      join(path, 'secrets.yaml'),
      read('secrets.yaml').replace(/(?<=secretboxencryptionsecret: ).*/, otherKey),
    );

    expect(exited(await ichor('cluster status --check --verbose --expiry-days 0'), 'check-failed')).toContain(
      'etcd-encryption: does not have the current key',
    );
  });
});

describe('ichor cluster rotate-key', () => {
  it('changes nothing in a dry run, and says what the rotation needs', async () => {
    const { ichor, world, path } = await aCluster(1);
    const configs = world.planes().map(({ config }) => config);
    const { plan, dryRun } = JSON.parse(
      exited(await ichor('cluster rotate-key --all --provider aescbc --dry-run -o json')),
    );

    expect(plan).toMatchObject({
      encryption: { to: 'aescbc:key-<fingerprint>', needsPatch: true, rewrites: 1 },
      tokenWaitMs: 0,
    });
    expect(dryRun).toHaveLength(3);
    expect(world.planes().map(({ config }) => config)).toEqual(configs);
    expect(readdirSync(path)).not.toContain('keyrotation.yaml');
  });

  it('skips the rotation until the key has reached the age given in --if-older-than', async () => {
    const { ichor, path, read, sleep } = await aCluster(1);
    exited(await ichor('cluster rotate-key --yes --if-older-than 5m --key-name mine --metrics-file ichor.prom'));
    expect(read('documents/encryption-patch.yaml')).toContain('name: mine');
    expect(read('ichor.prom')).toMatch(/^ichor_operation_migration_state\{.*state="Completed"\} 1$/m);

    const again = 'cluster rotate-key --yes --if-older-than 5m --key-name key2 -o json';
    expect(JSON.parse(exited(await ichor(again))).end).toBe('not-due');
    await sleep(300_000);
    const { history } = JSON.parse(exited(await ichor(again))).operation.status.keyRotation;

    expect(history).toMatchObject([{ to: { name: 'key2' } }, { to: { name: 'mine' } }]);
    expect(readdirSync(join(path, 'documents'))).not.toContain('encryption-patch.yaml');
    expect(readdirSync(join(path, 'archive'))).toHaveLength(2);
  });

  it('finishes after a control plane is lost and retired during the wait for approval', async () => {
    const { ichor, world, read, sleep } = await aCluster(3);
    exited(await ichor('cluster rotate-key --yes --await-approval --key-name mine'), 'handoff');
    exited(await ichor('cluster rotate-key --all'), 'refused');
    exited(await ichor('cluster rotate-ca --yes'), 'refused');
    exited(await ichor('operation retire-node --node cp3 --yes'), 'refused');
    expect(read('audit.jsonl')).toContain('cannot retire cp3: its Talos API still answers');

    powerOff(world, world.find('cp3') ?? expect.unreachable(), undefined);
    await sleep(120_000);
    exited(await ichor('operation retire-node --node cp3 --yes'));
    expect(exited(await ichor('cluster rotate-key --approve'))).toMatch(/Not rotated: .*talos-token/);
    expect(world.etcd.members).toHaveLength(2);
    exited(await ichor('cluster rotate-ca --ca kubernetes-aggregator --yes --settle 1s'));
  });

  it('lists and checks workload restarts in a dry run, and warns about options that have no effect', async () => {
    const { ichor, world } = await aCluster(1);
    for (const each of world.kubernetes.workloads.deployments) each.minAvailable = each.replicas;
    giveWebARole(world);

    const plan = exited(await ichor('cluster rotate-key --key service-account --dry-run --verbose'));
    expect(plan).toContain('plus up to 1 h 5 min for old tokens');
    expect(plan).toContain('Tokens that a workload requests itself');
    expect(plan).toContain('Workloads that restart, at most twice: kube-system/{kube-proxy, coredns}.');
    expect(plan).toContain('kube-system/DaemonSet/kube-proxy: can be restarted');
    expect(plan).toContain('kube-system/Deployment/coredns: can be restarted');
    expect(plan.match(/default\/Deployment\/web.*/g)).toEqual([expect.stringContaining('yours (PodDisruptionBudget')]);
    expect(exited(await ichor('cluster rotate-key --restart-workloads --dry-run'))).toContain('rolling has no effect');

    const cas = exited(await ichor('cluster rotate-ca --restart-workloads --drain never --dry-run'), 'check-failed');
    expect(cas).toMatch(/cannot be restarted now.*blocks.*default\/Deployment\/web \(PodDisruptionBudget web/);
    expect(cas).toContain('default/Deployment/web: restart-workload: PodDisruptionBudget web');
    expect(cas).toContain('--drain has no effect');
  });

  it("warns about a workload with no ready pod, and does not wait for that workload's old tokens to expire", async () => {
    const { ichor, world } = await aCluster(1);
    const { pods } = world.kubernetes.workloads;
    const broken = { name: 'broken-1', uid: 'broken', app: 'broken', namespace: 'default', node: undefined };
    pods.push({ ...(pods[0] ?? expect.unreachable()), ...broken });
    const startedAt = world.clock.now();

    const run = await ichor('cluster rotate-key --key service-account --restart-workloads --yes');

    expect(exited(run)).toMatch(/Warning: skipped workloads .*default\/ReplicaSet\/broken/);
    expect(run.stdout).toMatch(/- These workloads have no ready pod.*default\/broken/);
    expect(world.clock.now() - startedAt).toBeLessThan(300_000);
  });

  it('advises, after a move away from KMS, updating the config patch and keeping the KMS key for old snapshots', async () => {
    const { ichor } = await aCluster(1);
    exited(await ichor('cluster rotate-key --yes --kms vault=unix:///@vault'));
    expect(exited(await ichor('cluster rotate-key --dry-run'))).not.toContain('while it restarts');

    const back = exited(await ichor('cluster rotate-key --yes --provider secretbox'));
    expect(back).toContain('secrets will no longer use kms:vault');
    expect(back).toContain('keep the patch. In it, replace kms:vault with secretbox:key2');
    expect(back).toContain('Older snapshots need the previous KMS key');
  });

  it('does not report a rotation if the KMS has kept its key ID', async () => {
    const { ichor } = await aCluster(1);
    exited(await ichor('cluster rotate-key --yes --kms vault=unix:///@vault'));

    const summary = exited(await ichor('cluster rotate-key --yes --verbose')).split('stage Done')[1];

    expect(summary).toContain('Warning: no object was re-encrypted');
    expect(summary).toMatch(/Rewritten:? +0 of/);
    expect(summary).not.toContain('objects rewritten');
  });

  it("refuses a KMS socket outside the mounts of the API server's pod", async () => {
    const { ichor } = await aCluster(1);

    const { blocked } = JSON.parse(
      (await ichor('cluster rotate-key --dry-run -o json --kms a=unix:///run/a.sock')).stdout,
    );

    expect(blocked.message).toContain('cp1 cannot see unix:///run/a.sock');
  });

  it('changes its target from a named key to a KMS during Accepting', async () => {
    const { ichor } = await aCluster(1);
    exited(await ichor('cluster rotate-key --yes --await-approval --key-name mine'), 'handoff');
    expect(exited(await ichor('cluster rotate-key --approve --kms vault=unix:///@vault'))).toContain('kms:vault');
  });

  it('warns that --settle can leave pods with rejected tokens', async () => {
    const { ichor } = await aCluster(1);
    expect(exited(await ichor('cluster rotate-key --all --settle 2s --dry-run'))).toContain(
      'wait for tokens are cut to 2 s',
    );
  });

  it('can be explained by ichor operation explain, and aborted by ichor operation delete, while it awaits approval', async () => {
    const { ichor, world, path } = await aCluster(1);
    const { operation } = JSON.parse(
      exited(await ichor('cluster rotate-key --all --yes --await-approval -o json'), 'handoff'),
    );
    expect(exited(await ichor('operation explain'))).toMatch(/Rewriting.*--approve/s);
    exited(await ichor('cluster status'));

    exited(await ichor(`operation delete ${operation.metadata.name} --yes`));
    expect(world.planes()[0]?.config).not.toContain('name: ichor-');
    expect(readdirSync(path)).not.toContain('keyrotation.yaml');
  });

  it.each([
    '--key etcd',
    '--all --key service-account',
    '--resources ConfigMaps',
    '--resources *',
    '--key-name a:b',
    '--kms vault',
    '--retain-keys many',
    '--rewrite-rate 0',
    '--if-older-than 7',
  ])('exits with a usage error that names the invalid flag: %s', async (flags) => {
    const run = await runInProcess(['cluster', 'rotate-key', ...flags.split(' ')]);
    exited(run, 'usage');
    expect(run.stderr).toContain(flags.split(' ')[0]);
  });
});
