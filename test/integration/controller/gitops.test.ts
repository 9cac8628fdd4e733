import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { expect, it, onTestFailed } from 'vitest';
import { runCli } from '../../../internal/cli/run-cli.ts';
import { createConnections } from '../../../internal/engine/index.ts';
import { createClusterView, firstAnswer } from '../../../internal/operations/cluster-view.ts';
import { collectionPath, SECRET } from '../../../internal/store/kubernetes/index.ts';
import { bundleFields, openBundle } from '../../../pkg/bundle/index.ts';
import { createSystemClock } from '../../../pkg/clock/index.ts';
import { aCliEnvironment } from '../../builders/cli.ts';
import { eventually, type ManagedLab, startManagedLab } from '../../real/controller/managed-lab.ts';
import { MANAGEMENT_TOOLS, startManagementCluster } from '../../real/controller/management.ts';
import { startReplica } from '../../real/controller/replica.ts';
import { describeReal } from '../../support/real.ts';

describeReal('the controller beside a GitOps tool', { tools: MANAGEMENT_TOOLS }, () => {
  it('rotates the CAs and both keys while the original bundle Secret is applied again and again', async () => {
    await using server = await startManagementCluster();
    await using managed = await startManagedLab(server);
    await using replica = await startReplica(server.kubeconfig, ['--settle', '1s', '--resync', '5s']);
    onTestFailed(() => console.log(replica.log()));
    const { store, secrets, untilCondition } = managed;
    const { namespace } = store;
    const original = (await store.readState()).bundle;
    const inGit = (await secrets.get('lab-bundle'))?.data;

    /** A forced server-side apply, as Flux's kustomize-controller sends it. */
    const sync = (data = inGit) =>
      server.client.request({
        method: 'PATCH',
        path: `${collectionPath(SECRET, namespace)}/lab-bundle`,
        query: { fieldManager: 'kustomize-controller', force: true },
        contentType: 'application/apply-patch+yaml',
        body: { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'lab-bundle' }, data },
        doing: 'apply the bundle Secret',
      });
    const stop = new AbortController();
    const loop = (async () => {
      for (; !stop.signal.aborted; await setTimeout(2_000)) await sync();
    })();
    await using stack = new AsyncDisposableStack();
    stack.defer(() => Promise.resolve(stop.abort()).then(() => loop));

    await managed.apply('cas', { caRotation: { targets: ['talos', 'kubernetes'] } });
    await managed.acknowledge('cas');
    await managed.until('cas', { phase: 'Completed' });
    const keyRotation = { targets: ['etcd-encryption', 'service-account'], oldTokens: 'Invalidate' };
    await managed.apply('keys', { type: 'key-rotation', caRotation: undefined, keyRotation });
    const { status } = await managed.until('keys', { phase: 'Completed' });
    await untilCondition('BundleSecretStale', 'SecretReverted');
    await untilCondition('Ready', 'Healthy');
    await untilCondition('EtcdDataEncryptionUpToDate', 'ReEncrypted');
    expect((await store.readCluster()).status?.secretEncryption).toEqual({
      activeKey: status.keyRotation?.activeKey,
      history: status.keyRotation?.history,
    });

    const directory = server.plane.directory;
    async function ichor(line: string): Promise<void> {
      const env = { KUBECONFIG: server.kubeconfig };
      const { environment, printed } = aCliEnvironment({
        directory,
        home: directory,
        env,
        connections: createConnections(),
      });
      const code = await runCli([...line.split(' '), '-n', namespace], { ...environment, clock: createSystemClock() });
      expect(code, printed.stdout + printed.stderr).toBe(0);
    }
    await ichor('cluster bundle-export lab --to export.yaml');
    await ichor('cluster credentials lab');
    await eventually(() => ichor('cluster status lab --check'));

    // Every secret of the export is in the control plane's config, and no replaced one is.
    const bytes = await readFile(join(directory, 'export.yaml'));
    const exported = bundleFields((await openBundle(bytes, { path: 'export.yaml' })).bundle).map(([, value]) => value);
    const replaced = bundleFields(original).flatMap(([, value]) => (exported.includes(value) ? [] : [value]));
    const config = await activeConfig(managed);
    expect(replaced).toHaveLength(6);
    expect([exported.filter((value) => !config(value)).length, replaced.filter(config).length]).toEqual([0, 0]);

    // Sync the exported bundle as if it had been committed to git, which must clear both stale-bundle conditions.
    await stack.disposeAsync();
    await sync({ 'secrets.yaml': bytes.toString('base64') });
    await untilCondition('BundleSecretStale', 'SecretCurrent');
    await untilCondition('BundleBackupStale', 'BackupCurrent');
    expect(await (await replica.get('/metrics')).text()).toMatch(
      /^ichor_rotation_duration_seconds_count\{.*target="etcd-encryption"\} 1$/m,
    );
  }, 600_000);
});

/** Whether the control plane's config holds a value of a bundle. Newer config documents hold PEM instead of base64. */
async function activeConfig({ store }: ManagedLab): Promise<(value: string) => boolean> {
  using view = createClusterView({ store, connections: createConnections(), clock: createSystemClock() });
  const text = await firstAnswer(await view.controlPlanes(), (machine) =>
    view.session.talos(machine, async (client) => (await client.configuration('active')).config.expose()),
  );
  const compact = (each: string): string => each.replaceAll(/\s/g, '');
  return (value) => text.includes(value) || compact(text).includes(compact(Buffer.from(value, 'base64').toString()));
}
