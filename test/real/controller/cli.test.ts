import { existsSync, readFileSync } from 'node:fs';
import { mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { runCli } from '../../../internal/cli/run-cli.ts';
import { createConnections } from '../../../internal/engine/index.ts';
import { startLab } from '../../../internal/lab/index.ts';
import { CLAIM, CLAIM_MS } from '../../../internal/operations/claim.ts';
import { createClusterView } from '../../../internal/operations/cluster-view.ts';
import { openEmbeddedStore } from '../../../internal/store/index.ts';
import { backupFingerprint } from '../../../internal/store/kubernetes/clusters.ts';
import { openKubernetesStore } from '../../../internal/store/kubernetes/index.ts';
import { readRetiredKeys } from '../../../internal/store/retired-keys.ts';
import { createSystemClock } from '../../../pkg/clock/index.ts';
import { readLease, updateLease } from '../../../pkg/kube/index.ts';
import { aCliEnvironment, type CliOptions } from '../../builders/cli.ts';
import { builtIchor } from '../../support/built-ichor.ts';
import { describeReal } from '../../support/real.ts';
import { conditionOf, eventually } from './managed-lab.ts';
import { MANAGEMENT_TOOLS, type ManagementCluster, startManagementCluster } from './management.ts';
import { startReplica } from './replica.ts';

let server: ManagementCluster;

/** A user with a lab in `~/nodes`, KUBECONFIG set, and a namespace of their own. */
async function aUser() {
  const home = await mkdtemp(join(server.plane.directory, 'home-'));
  const lab = await startLab({
    directory: join(home, 'nodes'),
    controlPlanes: 1,
    workers: 1,
    talosVersion: '1.14.1',
    bootSeconds: 0.5,
  });
  const namespace = await server.newNamespace();
  const program = [process.execPath, await builtIchor()];

  async function ichor(line: string, exitCode = 0, options: CliOptions = {}) {
    const env = { KUBECONFIG: server.kubeconfig };
    const { environment, printed, questions } = aCliEnvironment({
      directory: home,
      home,
      env,
      connections: createConnections(),
      ...options,
    });
    const argv = [...line.replace('$NS', namespace).split(' '), '-o', 'json'];
    const code = await runCli(argv, { ...environment, program, clock: createSystemClock() });
    // On a busy host a preflight check can miss its deadline. That changes nothing, so the command is repeated.
    if (code === 4 && exitCode !== 4 && /^error: .*timeout: /m.test(printed.stderr))
      return ichor(line, exitCode, options);
    expect(code, `${line}\n${printed.stderr}`).toBe(exitCode);
    expect(printed.stdout + printed.stderr).not.toMatch(/PRIVATE KEY|LS0tLS1CRUdJTi/);
    return { json: JSON.parse(printed.stdout || '{}'), text: printed.stderr, questions };
  }

  return {
    home,
    ichor,
    store: openKubernetesStore(server, { namespace, name: 'prod' }),
    startController: () => startReplica(server.kubeconfig, ['--settle', '1s', '-n', namespace]),
    [Symbol.asyncDispose]: () => lab.close(),
  };
}

/** Skips the wait for the claim of a dead controller to expire. */
async function expireClaim(home: string): Promise<void> {
  const store = await openEmbeddedStore({ directory: join(home, 'recovered') });
  using view = createClusterView({ store, connections: createConnections(), clock: createSystemClock() });
  await eventually(async () =>
    view.session.anyKube(await view.controlPlanes(), async (client) => {
      const lease = await readLease(client, CLAIM);
      if (lease === undefined) throw new Error('the controller left no claim');
      const expired = Date.now() - CLAIM_MS;
      await updateLease(client, lease, { ...lease, durationMs: CLAIM_MS, acquiredAt: expired, renewedAt: expired });
    }),
  );
}

describeReal('the CLI against the controller', { tools: MANAGEMENT_TOOLS }, () => {
  beforeAll(async () => {
    server = await startManagementCluster();
  });

  afterAll(() => server?.[Symbol.asyncDispose]());

  it.concurrent('selects a cluster as kubectl would, and never guesses one to change', async () => {
    await using user = await aUser();
    const { ichor, home } = user;

    const declined = await ichor('cluster register prod --dir nodes', 3, { answers: [false] });
    expect(declined.questions[0]).toMatch(/^Cluster \S+ \(https:\S+\): Store its private keys in namespace default/);
    expect((await ichor('cluster status', 6)).text).toContain('no TalosCluster found in namespace default');

    await ichor('cluster register prod --dir nodes --yes');
    await ichor('cluster register prod --talosconfig nodes/talosconfig --yes');
    expect((await ichor('cluster status')).json).toMatchObject({ talosCluster: { name: 'prod' }, drift: [] });
    expect((await ichor('cluster status', 0, { directory: join(home, 'nodes') })).json.talosCluster).toBeUndefined();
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

  it.concurrent('pauses, aborts and completes a rotation, and clears BundleBackupStale', async () => {
    await using user = await aUser();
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
    await using user = await aUser();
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
    await using user = await aUser();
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

  it.concurrent('finishes a key rotation from an export, and the returning controller stores the same keys', async () => {
    await using user = await aUser();
    const { ichor, store, home } = user;
    await using controller = await user.startController();
    await ichor('cluster register prod --dir nodes -n $NS --yes');
    const before = (await store.readState()).bundle;
    const { name } = (await ichor('cluster rotate-key -n $NS --all --yes --await-approval', 5)).json.operation.metadata;
    await ichor('cluster bundle-export -n $NS --to export.yaml');
    await controller[Symbol.asyncDispose]();

    await ichor('cluster import --secrets export.yaml --talosconfig nodes/talosconfig --dir recovered');
    await expireClaim(home);
    expect((await ichor('cluster rotate-key --dir recovered --all --yes --settle 1s')).json.end).toBe('done');
    const { bundle } = await (await openEmbeddedStore({ directory: join(home, 'recovered') })).readState();

    await using _restarted = await user.startController();
    await eventually(async () => {
      const status = (await store.readOperation(name))?.status;
      expect(status?.phase, status?.message).toBe('Completed');
    });
    expect(backupFingerprint(bundle)).not.toBe(backupFingerprint(before));
    expect(backupFingerprint((await store.readState()).bundle)).toBe(backupFingerprint(bundle));
    expect((await readRetiredKeys(store)).map(({ secret }) => secret.expose())).toEqual([
      before.secretboxEncryptionSecret?.expose(),
    ]);
  }, 900_000);

  it.concurrent('finishes the revert of an aborted etcd rotation with config apply', async () => {
    await using user = await aUser();
    const { ichor, store } = user;
    await using _controller = await user.startController();
    await ichor('cluster register prod --dir nodes -n $NS --yes');
    await ichor('cluster rotate-ca -n $NS --ca talos,etcd --yes', 5);
    expect((await ichor('operation abort -n $NS --yes')).text).toContain('ichor config apply');
    expect((await ichor('cluster status -n $NS --check', 11)).json.rebootRequired).toEqual(['cp1']);

    expect((await eventually(() => ichor('config apply -n $NS --yes'))).text).toContain('rebooting cp1');

    await ichor('cluster status -n $NS --check');
    expect(await store.leaseHolder()).toBeUndefined();
  }, 900_000);

  it.concurrent('verifies a cluster in either store', async () => {
    await using user = await aUser();
    const { ichor } = user;
    await using _controller = await user.startController();

    expect((await ichor('cluster verify --dir nodes --only before,etcd,after', 12)).json.steps).toMatchObject([
      { outcome: 'passed' },
      { outcome: 'not-done' },
      { outcome: 'passed' },
    ]);
    await ichor('cluster register prod --dir nodes -n $NS --yes');
    const { json } = await ichor(
      `cluster verify --kubeconfig ${server.kubeconfig} -n $NS --only before,hand-off,after --yes`,
    );

    expect(json.outcome).toBe('passed');
  }, 900_000);
});
