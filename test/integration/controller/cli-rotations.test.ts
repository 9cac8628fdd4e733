import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { conditionOf, eventually } from '../../real/controller/managed-lab.ts';
import { MANAGEMENT_TOOLS, type ManagementCluster, startManagementCluster } from '../../real/controller/management.ts';
import { aUser, expireClaim } from '../../real/controller/user.ts';
import { describeReal } from '../../support/real.ts';

let server: ManagementCluster;

describeReal('the CLI against the controller', { tools: MANAGEMENT_TOOLS }, () => {
  beforeAll(async () => {
    server = await startManagementCluster();
  });

  afterAll(() => server?.[Symbol.asyncDispose]());

  it.concurrent('finds a TalosCluster in the default namespace, but never rotates one that it had to guess', async () => {
    await using user = await aUser(server);
    const { ichor, home } = user;

    const declined = await ichor('cluster register prod --dir nodes', 3, { answers: [false] });
    expect(declined.questions[0]).toMatch(/^Cluster \S+ \(https:\S+\): Store its private keys in namespace default/);
    expect((await ichor('cluster status', 6)).text).toContain('no TalosCluster found in namespace default');

    await ichor('cluster register prod --dir nodes --yes');
    await ichor('cluster register prod --talosconfig nodes/talosconfig --yes');
    expect((await ichor('cluster status')).json).toMatchObject({ talosCluster: { name: 'prod' }, drift: [] });
    const inside = { directory: join(home, 'nodes') };
    expect((await ichor('cluster status', 0, inside)).json.talosCluster).toMatchObject({ name: 'prod' });
    expect((await ichor('cluster status nodes')).json.talosCluster).toMatchObject({ name: 'prod' });
    const own = await ichor('cluster status --dir nodes');
    expect(own.json.talosCluster).toBeUndefined();
    expect(own.text).toContain('-n default --cluster prod');
    const registration = join(home, 'nodes', 'registered-as.json');
    const recorded = JSON.parse(readFileSync(registration, 'utf8'));
    writeFileSync(registration, JSON.stringify({ ...recorded, context: 'of-a-colleague' }));
    await ichor('operation list', 0, inside);
    writeFileSync(registration, JSON.stringify({ ...recorded, uid: 'another' }));
    expect((await ichor('cluster rotate-ca --yes', 6, inside)).text).toContain('has another UID');
    writeFileSync(registration, '{');
    expect((await ichor('cluster bundle-export nodes', 6)).text).toContain('registered-as.json');
    await eventually(async () => expect((await ichor('cluster rotate-ca prod --dry-run')).json.blocked).toBeNull());
    await ichor('cluster rotate-ca --yes', 6);
    await ichor('cluster rotate-ca prod --yes --settle 1s', 2);
    await ichor('cluster status --dir nodes -n default', 2);
    await ichor('cluster status prod -n $NS', 9);
    await ichor('cluster status --context missing', 6);
    await ichor('operation get missing -n default', 9);

    await ichor('cluster register other --dir nodes --offline --yes');
    expect((await ichor('operation list', 2)).text).toContain('2 clusters: other, prod');
    expect((await ichor('operation list --cluster prod')).json).toEqual({ items: [] });
    expect(existsSync(join(home, '.ichor'))).toBe(false);
  });

  it.concurrent('pauses, aborts and completes rotations, and clears BundleBackupStale with an export', async () => {
    await using user = await aUser(server);
    const { ichor, store } = user;
    await using _controller = await user.startController();
    await ichor('cluster register prod --dir nodes -n $NS --yes');

    const { name } = (await ichor('cluster rotate-ca -n $NS --ca talos --yes', 5)).json.operation.metadata;
    expect((await ichor(`operation pause ${name} -n $NS`)).json.spec.paused).toBe(true);
    expect((await ichor('operation resume -n $NS')).json.spec.paused).toBe(false);
    expect((await ichor('operation explain -n $NS')).json).toMatchObject({
      reason: 'AwaitingCredentials',
      runner: { controller: expect.any(String) },
    });
    expect((await ichor('operation abort -n $NS --yes')).json).toEqual({
      operation: name,
      deleted: true,
      findings: [],
      warnings: [expect.stringContaining('The abort invalidated the new talosconfig')],
    });

    expect((await ichor('cluster rotate-ca prod -n $NS --yes --follow')).json.end).toBe('done');
    const { json: status } = await ichor('cluster status -n $NS');
    expect(status).toMatchObject({
      drift: [],
      credentials: Array(2).fill({ standing: expect.stringMatching(/^valid/) }),
    });

    await eventually(async () => expect(await store.readArchive()).toHaveLength(1));

    const stale = async () => conditionOf(await store.readCluster(), 'BundleBackupStale')?.status;
    await eventually(async () => expect(await stale()).toBe('True'));
    await ichor('cluster bundle-export prod -n $NS --to backup.yaml');
    await eventually(async () => expect(await stale()).toBe('False'));
    expect((await ichor('cluster register prod --dir nodes --offline -n $NS --yes', 6)).text).toContain(
      'different keys',
    );
  }, 900_000);

  it.concurrent('finishes a rotation from a directory, with an export taken before the controller was lost', async () => {
    await using user = await aUser(server);
    const { ichor, store, home } = user;
    await using controller = await user.startController();
    await ichor('cluster register prod --talosconfig nodes/talosconfig -n $NS --yes');
    const { operation } = (await ichor('cluster rotate-ca -n $NS --yes', 5)).json;
    await ichor('cluster bundle-export -n $NS --to export.yaml');
    await ichor('cluster credentials -n $NS --acknowledge');
    await eventually(async () =>
      expect((await store.readAudit()).entries).toContainEqual(
        expect.objectContaining({ stage: 'Issuing', effect: 'apply-config', phase: 'after' }),
      ),
    );
    await controller[Symbol.asyncDispose]();

    await ichor('cluster register copy --secrets export.yaml --talosconfig nodes/talosconfig -n $NS --yes', 4);
    await ichor('cluster import --secrets export.yaml --talosconfig nodes/talosconfig --dir recovered');
    const finish = 'cluster rotate-ca --dir recovered --yes --follow --settle 1s';
    await eventually(async () => expect((await ichor(`${finish} --dry-run`)).json.blocked).toBeNull());
    await expireClaim(home);
    const { json } = await ichor(finish);

    expect(json.certificates).toEqual(operation.status.caRotation.certificates);
    expect((await ichor('cluster status --dir recovered')).json.drift).toEqual([]);
    expect(readFileSync(join(home, 'recovered', 'secrets.yaml'), 'utf8')).not.toContain('ATTACHMENTS');

    await using _restarted = await user.startController();
    await eventually(async () => {
      const status = (await store.readOperation(operation.metadata.name))?.status;
      expect(status?.phase, status?.message).toBe('Completed');
      expect((await store.readState()).bundle.talos.certificate.fingerprint).toBe(json.certificates[0].new);
    });
  }, 900_000);

  it.concurrent('rotates the encryption key after an approval, and exports the pending and the retired key', async () => {
    await using user = await aUser(server);
    const { ichor, home } = user;
    await using _controller = await user.startController();
    await ichor('cluster register prod --dir nodes -n $NS --yes');

    await ichor('cluster rotate-key -n $NS --yes --await-approval', 5);
    await ichor('cluster rotate-ca -n $NS --yes', 4);
    await ichor('cluster bundle-export -n $NS --to pending.yaml');
    expect((await ichor('cluster rotate-key -n $NS --approve')).json.end).toBe('done');
    await ichor('cluster bundle-export -n $NS --to done.yaml');

    for (const [name, file] of Object.entries({ pending: 'keyrotation.yaml', done: 'documents/retired-keys.yaml' })) {
      await ichor(`cluster import --secrets ${name}.yaml --talosconfig nodes/talosconfig --dir ${name}`);
      expect(existsSync(join(home, name, file)), file).toBe(true);
    }
    expect(existsSync(join(home, '.ichor'))).toBe(false);
  }, 900_000);
});
