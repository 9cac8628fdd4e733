import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { describe, expect, it } from 'vitest';
import { labelledInventory } from '../../../internal/operations/export/inventory.ts';
import { objectsOf, SECRET } from '../../../internal/store/kubernetes/index.ts';
import { CONFIG_MAP } from '../../../internal/store/kubernetes/objects.ts';
import { aNewCa } from '../../builders/bundle.ts';
import { CLUSTER } from '../journeys/controller/management.ts';
import { aManagedCluster } from '../sample/managed-cluster.ts';
import { anOwnCluster, exported, KEY, ROTATE } from '../sample/own-cluster.ts';

describe('a rotation of the encryption key by a controller in its own cluster', () => {
  it('also announces the wait through a proxy, whose kubeconfig does not have the CA of the cluster', async () => {
    const { management, world, ichor } = await aManagedCluster();
    const data = { 'ca.crt': world.bundle.kubernetes.certificate.pem };
    await objectsOf(management.client, CONFIG_MAP, CLUSTER.namespace).create('kube-root-ca.crt', { data });

    expect((await ichor('cluster rotate --only etcd-encryption --dry-run')).stdout).toMatch(/waits\s+before\s+Issuing/);
    expect(await ichor(ROTATE)).toMatchObject({ code: 5 });
  });

  it('ends the wait only for an export that opens later backups', async () => {
    const cluster = await anOwnCluster();
    await cluster.ichor('cluster credentials --credentials-dir .');
    await cluster.ichor(ROTATE);
    await cluster.ichor('cluster bundle-export --format talosctl --to partial.yaml');
    expect(await cluster.ichor(ROTATE)).toMatchObject({ code: 5 });

    await cluster.ichor('cluster bundle-export --to export.yaml');
    await cluster.ichor(ROTATE);

    const { path } = JSON.parse((await cluster.ichor('etcd backup now --backup-dir backups -o json')).stdout);
    await cluster.run('cluster import --secrets export.yaml --talosconfig talosconfig --dir restored --offline');
    const { stdout } = await cluster.run(`etcd backup decrypt ${path} --dir restored --to restore.db -o json`);
    expect(JSON.parse(stdout)).toMatchObject({ keys: [{ fingerprint: cluster.writer() }], missingKeys: [] });
  });

  it.each([
    ['waits after the hand-off', false, 'AwaitingExport'],
    ['does not wait again after an export at the hand-off', true, 'Completed'],
  ])('%s', async (_name, isExported, reason) => {
    const cluster = await anOwnCluster();
    await cluster.rotate('both', { targets: ['talos', 'etcd-encryption'] });
    await cluster.until('both', 'AwaitingCredentials');
    if (isExported) await cluster.ichor('cluster bundle-export');

    expect((await cluster.ichor('cluster credentials --acknowledge --yes')).code).toBe(0);

    await cluster.until('both', reason);
  });

  it('can be aborted while it waits, and the next one needs its own export', async () => {
    const cluster = await anOwnCluster();
    const before = cluster.held();
    await cluster.rotateKey({ awaitApproval: true });
    await cluster.until('key', 'WaitingApproval');
    await cluster.ichor('cluster bundle-export');
    await cluster.operations.delete('key');
    await cluster.rotate('second', KEY);
    await cluster.until('second', 'AwaitingExport');

    expect((await cluster.ichor('operation abort second --yes')).code).toBe(0);

    expect(await cluster.operations.list()).toEqual([]);
    expect(cluster.held()).toEqual(before);
  });

  it('does not hold a leak response, or the operation that one waits for', async () => {
    const cluster = await anOwnCluster();
    const before = cluster.writer();
    await cluster.rotate('planned', KEY);
    await cluster.until('planned', 'AwaitingExport');

    await cluster.rotate('leak', { ...KEY, compromised: true });

    await cluster.until('leak', 'Completed');
    expect(cluster.writer()).not.toBe(before);
  });

  it('does not hold a bundle that the owner supplied', async () => {
    const cluster = await anOwnCluster();

    await cluster.rotate('own', { ...KEY, to: { secretRef: { name: 'own-1' } } });

    await cluster.until('own', 'Completed');
  });

  it('does not hold a move to a KMS, but holds the move back', async () => {
    const cluster = await anOwnCluster();

    expect(await cluster.ichor('cluster rotate-key --yes --kms vault=unix:///@vault')).toMatchObject({ code: 0 });

    expect(await cluster.ichor('cluster rotate-key --yes --provider secretbox')).toMatchObject({ code: 5 });
  });

  it('does not hold an operation that an earlier release has brought into Issuing', async () => {
    const cluster = await anOwnCluster();
    await cluster.rotate('key', KEY);
    const { keyRotation, ...status } = await cluster.until('key', 'AwaitingExport');

    await cluster.whileStopped(async () => {
      const promoting = { ...keyRotation, step: 'Promote', convergedAt: undefined };
      const next = { ...status, stage: 'Issuing', phase: 'InProgress', keyRotation: promoting };
      await cluster.operations.replaceStatus(await cluster.operations.get('key'), next);
    });

    await cluster.until('key', 'Completed');
  });

  it('does not wait for the service-account key alone', async () => {
    const cluster = await anOwnCluster();

    await cluster.rotateKey({ targets: ['service-account'], oldTokens: 'Invalidate' });

    await cluster.until('key', 'Completed');
  });

  it('continues once a policy has recipients, whoever started it', async () => {
    const cluster = await anOwnCluster();
    await cluster.rotate('key', KEY);
    await cluster.until('key', 'AwaitingExport');

    await cluster.policy({ export: exported, talosToken: { interval: '30d' } });

    await cluster.until('key', 'Completed');
    expect(await cluster.inSnapshots()).toContain(cluster.writer());
  });

  it("does not count a policy's export that the rotation is about to encrypt", async () => {
    const cluster = await anOwnCluster();
    await cluster.policy({ export: exported, talosToken: { interval: '30d' } });

    await cluster.rotateKey({ resources: ['*.apps'] });

    const { message, phase } = await cluster.until('key', 'AwaitingExport');
    expect([phase, message]).toEqual(['Paused', expect.stringContaining('controllerrevisions.apps')]);
    await cluster.ichor('cluster bundle-export');
    await cluster.until('key', 'Completed');

    // Now the cluster encrypts that kind, although neither the policy nor the next operation names it.
    await cluster.policies.patch('keys', { spec: { etcdEncryption: { provider: 'aescbc' } } });
    await cluster.wait(60_000);
    expect(await cluster.ready()).toMatchObject({ status: 'False', reason: 'ExportRequired' });
    expect(await cluster.ichor(ROTATE)).toMatchObject({ code: 5 });
  });
});

describe("a policy for the controller's own cluster", () => {
  it('rotates the key unattended, and every snapshot meanwhile holds an export with the key in use', async () => {
    const cluster = await anOwnCluster();
    const writers = new Set([cluster.writer()]);
    await cluster.policy({ export: exported, etcdEncryption: {} });
    await cluster.wait(30_000);
    await cluster.policies.patch('keys', { spec: { etcdEncryption: { provider: 'aescbc' } } });

    for (let second = 0; second < 600 && (await cluster.rotated()).length === 0; second += 1) {
      expect(await cluster.inSnapshots()).toContain(cluster.writer());
      writers.add(cluster.writer());
      await cluster.wait(1_000);
    }

    await cluster.wait(30_000);
    const [{ status }] = await cluster.operations.list();
    expect([writers.size, status.reason]).toEqual([2, 'Completed']);
    expect(status.history.map(({ reason }) => reason)).not.toContain('AwaitingExport');
    expect(await cluster.revisions()).toHaveLength(1);
    expect(await cluster.inSnapshots()).toEqual(expect.arrayContaining([...writers]));
  });

  it('leaves one revision after an abort', async () => {
    const cluster = await anOwnCluster();
    await cluster.policy({ export: exported, talosToken: { interval: '30d' } });
    await cluster.rotateKey({ awaitApproval: true });
    await cluster.until('key', 'WaitingApproval');

    await cluster.operations.delete('key');
    await cluster.wait(300_000);

    expect((await cluster.revisions()).map(({ sealed }) => labelledInventory(sealed).pending)).toEqual([[]]);
  });

  it.each([
    ['has no recipients', {}, {}, 'spec.export.recipients'],
    ['would encrypt its export', { export: exported }, { resources: ['*.*'] }, 'controllerrevisions.apps'],
  ])('is not Ready if it %s, and rotates only its other secrets', async (_name, spec, encryption, cure) => {
    const cluster = await anOwnCluster();
    // Each of the two is due at once: the key for its new provider, and the CA for its age.
    const certificateAuthorities = { targets: ['kubernetes-aggregator'], maxAge: '1h' };
    await cluster.policy({ ...spec, etcdEncryption: { provider: 'aescbc', ...encryption }, certificateAuthorities });

    await cluster.wait(240_000);

    const message = expect.stringContaining(cure);
    expect(await cluster.ready()).toMatchObject({ status: 'False', reason: 'ExportRequired', message });
    expect(await cluster.rotated()).toEqual(['certificateAuthorities']);
    expect(await cluster.operations.list()).toHaveLength(1);

    await cluster.policies.patch('keys', { spec: { export: exported, etcdEncryption: { resources: null } } });
    await cluster.wait(120_000);

    expect(await cluster.ready()).toMatchObject({ status: 'True' });
    expect(await cluster.rotated()).toContain('etcdEncryption');
  });

  it('starts no key rotation while its export fails', async () => {
    const cluster = await anOwnCluster();
    const secrets = objectsOf(cluster.management.client, SECRET, CLUSTER.namespace);
    await secrets.create('prod-export', {});
    await cluster.wait(30_000);

    await cluster.policy({ export: exported, etcdEncryption: { provider: 'aescbc' } });
    await cluster.wait(60_000);

    expect(await cluster.ready()).toMatchObject({ status: 'False', message: expect.stringContaining('prod-export') });
    expect(await cluster.operations.list()).toEqual([]);
    await secrets.delete('prod-export');
    await cluster.wait(120_000);
    expect(await cluster.rotated()).toEqual(['etcdEncryption']);
  });

  it.each([
    ['a key that the owner supplies', { keySecretRef: { name: 'mine' } }],
    [
      "a pair's key",
      {
        deterministic: {
          rootSecretRef: { name: 'mine', key: 'key' },
          replicationGroupID: 'a'.repeat(32),
          activationPolicy: 'timed-approval',
          approvalDelay: '1s',
        },
      },
    ],
  ])('needs no export for %s', async (_name, etcdEncryption) => {
    const cluster = await anOwnCluster();
    const data = { key: Buffer.alloc(32, 'a key of the owner').toString('base64') };
    await objectsOf(cluster.management.client, SECRET, CLUSTER.namespace).create('mine', { data });

    await cluster.policy({ etcdEncryption });
    await cluster.wait(300_000);

    expect(await cluster.rotated()).toEqual(['etcdEncryption']);
  });

  it('writes no revision, and needs no export, from a separate management cluster', async () => {
    const cluster = await aManagedCluster();
    await cluster.policy({ export: exported, talosToken: { interval: '30d' } });

    await cluster.rotate('key', KEY);

    await cluster.until('key', 'Completed');
    expect(cluster.management.api.all('controllerrevisions')).toEqual([]);
  });
});

describe("etcd backup now in the controller's own cluster", () => {
  async function rotate(cluster, name, targets): Promise<void> {
    await cluster.rotate(name, { targets });
    await cluster.until(name, 'Completed');
    await cluster.wait(30_000);
  }
  const backUp = (cluster, flags = '') => cluster.ichor(`etcd backup now --backup-dir backups${flags}`);

  it('refuses only while no export holds the cluster identity', async () => {
    const cluster = await anOwnCluster();
    await rotate(cluster, 'token', ['bootstrap-token']);
    expect(await backUp(cluster)).toMatchObject({ code: 0 });
    await rotate(cluster, 'identity', ['cluster-identity']);

    const refused = await backUp(cluster);

    expect(refused).toMatchObject({ code: 4, stderr: expect.stringContaining('ichor cluster bundle-export') });
    await cluster.ichor('cluster bundle-export');
    await rotate(cluster, 'token-again', ['bootstrap-token']);
    expect(await backUp(cluster)).toMatchObject({ code: 0 });
  });

  it('also refuses through a proxy, whose kubeconfig does not have the CA of the cluster', async () => {
    const cluster = await aManagedCluster();
    await rotate({ ...cluster, wait: cluster.management.wait }, 'identity', ['cluster-identity']);
    const configMaps = objectsOf(cluster.management.client, CONFIG_MAP, CLUSTER.namespace);
    const publishing = ({ certificate }) => ({ data: { 'ca.crt': certificate.pem } });
    await configMaps.create('kube-root-ca.crt', publishing(await aNewCa('kubernetes')));
    expect(await backUp(cluster)).toMatchObject({ code: 0 });

    await configMaps.patch('kube-root-ca.crt', publishing(cluster.world.bundle.kubernetes));

    expect(await backUp(cluster)).toMatchObject({ code: 4 });
  });

  it('accepts the export from the hand-off of the rotation that replaced the identity', async () => {
    const cluster = await anOwnCluster();
    await cluster.rotate('both', { targets: ['talos', 'cluster-identity'] });
    await cluster.until('both', 'AwaitingCredentials');
    await cluster.ichor('cluster bundle-export');
    await cluster.ichor('cluster credentials --acknowledge --yes');
    await cluster.until('both', 'Completed');

    expect(await backUp(cluster)).toMatchObject({ code: 0 });
  });

  it("copies the policy's export beside the backup, and deletes it with the backup", async () => {
    const identity = await generateX25519Identity();
    const cluster = await anOwnCluster();
    await cluster.policy({
      export: { recipients: [await identityToRecipient(identity)] },
      talosToken: { interval: '30d' },
    });
    await rotate(cluster, 'identity', ['cluster-identity']);

    const { path, exportPath } = JSON.parse((await backUp(cluster, ' -o json')).stdout);

    await cluster.ichor('cluster credentials --credentials-dir .');
    writeFileSync(join(cluster.home, 'age.key'), identity);
    expect(readFileSync(exportPath, 'utf8')).toContain('BEGIN AGE ENCRYPTED FILE');
    expect(
      await cluster.run(
        `cluster import --secrets ${exportPath} --identity age.key --talosconfig talosconfig --dir restored --offline`,
      ),
    ).toMatchObject({ code: 0 });
    expect(
      await cluster.run(`etcd backup decrypt ${path} --dir restored --identity age.key --to restore.db`),
    ).toMatchObject({ code: 0 });
    await cluster.wait(5_000);
    await backUp(cluster, ' --keep 1');
    expect(existsSync(exportPath)).toBe(false);
  });
});
