import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { BUNDLE_EXPORTED_ANNOTATION, TALOS_CLUSTER, type TalosCluster } from '../../../api/v1alpha1/resources/index.ts';
import { backUpRegistered } from '../../../internal/operations/export/registered.ts';
import { objectsOf } from '../../../internal/store/kubernetes/index.ts';
import { startIchor } from '../../e2e/ichor-process.ts';
import { conditionOf, eventually, type ManagedLab, startManagedLab } from '../../real/controller/managed-lab.ts';
import { MANAGEMENT_TOOLS, type ManagementCluster, startManagementCluster } from '../../real/controller/management.ts';
import { startReplica } from '../../real/controller/replica.ts';
import { describeReal } from '../../support/real.ts';

const KEYS = { type: 'key-rotation', caRotation: undefined };
const ONE_NODE = { controlPlanes: 1, workers: 0 };

describeReal('the status of a TalosCluster', { tools: MANAGEMENT_TOOLS }, () => {
  const running = new AsyncDisposableStack();
  let server: ManagementCluster;
  beforeAll(async () => {
    server = running.use(await startManagementCluster());
    running.use(await startReplica(server.kubeconfig, ['--settle', '1s', '--resync', '10s']));
  });
  afterAll(() => running.disposeAsync());
  const clustersOf = ({ store }: ManagedLab) => objectsOf<TalosCluster>(server.client, TALOS_CLUSTER, store.namespace);

  async function recreate(lab: ManagedLab, changes: object = {}, metadata: object = {}): Promise<void> {
    const { spec } = await lab.store.readCluster();
    await clustersOf(lab).delete('lab');
    await eventually(() => clustersOf(lab).create('lab', { metadata, spec: { ...spec, ...changes } }));
  }

  it.concurrent('survives recreating the TalosCluster, and reports an outdated initialBundleSecretRef', async () => {
    await using lab = await startManagedLab(server, ONE_NODE);
    const { store, secrets, untilCondition } = lab;
    const inGit = { bundle: (await secrets.get('lab-bundle'))?.data?.['secrets.yaml'] };
    const synced = await secrets.create('synced', { data: inGit });
    await secrets.delete('lab-bundle');
    await recreate(lab, { initialBundleSecretRef: { name: 'synced', key: 'bundle' }, historyLimit: 1 });
    await untilCondition('EtcdDataEncryptionUpToDate', 'SingleKey');
    await lab.apply('keys', { ...KEYS, keyRotation: { awaitApproval: true } });
    await untilCondition('EtcdDataEncryptionUpToDate', 'ReEncrypting');
    const { targetKey } = (await store.readCluster()).status?.secretEncryption ?? {};
    await lab.operations.patch('keys', { spec: { keyRotation: { awaitApproval: false } } });
    await untilCondition('EtcdDataEncryptionUpToDate', 'ReEncrypted');
    await untilCondition('BundleSecretStale', 'InitialBundleOutdated');
    const { status } = await store.readCluster();
    expect(status?.secretEncryption).toMatchObject({ activeKey: targetKey, history: [{ state: 'Completed' }] });

    await lab.operations.delete('keys');
    await lab.untilGone('keys');
    await recreate(lab, {}, { annotations: { [BUNDLE_EXPORTED_ANNOTATION]: status?.bundleFingerprint } });
    await untilCondition('Ready', 'Healthy');
    const again = await store.readCluster();
    expect(conditionOf(again, 'BundleBackupStale')).toMatchObject({
      status: 'True',
      message: expect.stringContaining(`-n ${store.namespace}`),
    });
    expect(again.status?.secretEncryption).toEqual(status?.secretEncryption);
    expect(await secrets.get('synced')).toEqual(synced);

    const backup = await backUpRegistered({ store }, { path: 'export' });
    await secrets.patch('synced', { data: { bundle: Buffer.from(backup.bytes).toString('base64') } });
    await backup.recordSaved();
    await untilCondition('BundleSecretStale', 'SecretCurrent');
    await untilCondition('BundleBackupStale', 'BackupCurrent');
  });

  it.concurrent('reports a rotation whose operation was deleted, until a new operation resumes it', async () => {
    await using lab = await startManagedLab(server, ONE_NODE);
    await lab.apply('lost');
    await lab.until('lost', { reason: 'AwaitingCredentials' });
    await lab.operations.patch('lost', { metadata: { finalizers: [] } });
    await lab.operations.delete('lost');
    await lab.untilCondition('Ready', 'RotationInterrupted');
    expect(conditionOf(await lab.store.readCluster(), 'Drifted')?.status).toBe('True');

    await lab.apply('a-keys', KEYS);
    await lab.until('a-keys', { phase: 'Pending', reason: 'RotationInterrupted' });
    await lab.apply('resume');
    await lab.acknowledge('resume');
    await lab.until('a-keys', { phase: 'Completed' });
    await lab.untilCondition('Ready', 'Healthy');
  });

  it.concurrent('reports drift after a key was rotated elsewhere, until the bundle Secret is updated', async () => {
    await using lab = await startManagedLab(server, ONE_NODE);
    const { directory } = lab.lab;
    // Rotate a key first. That leaves unexported keys in the controller's recovery Secret, so the controller does not
    // immediately trust a bundle that it has not seen before.
    await lab.apply('keys', { ...KEYS, keyRotation: { targets: ['service-account'], oldTokens: 'Invalidate' } });
    await lab.until('keys', { phase: 'Completed' });
    await eventually(async () => expect(await lab.store.leaseHolder()).toBeUndefined());
    await writeFile(join(directory, 'secrets.yaml'), (await lab.store.readBundle()).expose());
    const elsewhere = startIchor(['cluster', 'rotate-key', '--dir', directory, '--yes', '--settle', '1s'], {
      home: directory,
    });
    expect(await elsewhere.ended, elsewhere.output()).toBe(0);
    await lab.untilCondition('Drifted', 'ConfigurationDrift');
    await lab.untilCondition('EtcdDataEncryptionUpToDate', 'ConfigurationDrift');
    expect(conditionOf(await lab.store.readCluster(), 'Ready')?.status).toBe('False');

    const stringData = { 'secrets.yaml': await readFile(join(directory, 'secrets.yaml'), 'utf8') };
    await lab.secrets.patch('lab-bundle', { stringData });
    await lab.untilCondition('Ready', 'Healthy');
    await lab.untilCondition('BundleSecretStale', 'SecretCurrent');
  });

  it.concurrent('reports BundleShared on the newer of two clusters that refer to the same bundle Secret', async () => {
    await using lab = await startManagedLab(server, ONE_NODE);
    await clustersOf(lab).create('twin', { spec: (await lab.store.readCluster()).spec });
    await lab.apply('rotate', { clusterRef: { name: 'twin' } });
    await eventually(async () => {
      expect(conditionOf(await clustersOf(lab).get('twin'), 'Ready')?.reason).toBe('BundleShared');
      expect((await lab.operations.get('rotate'))?.status).toMatchObject({
        phase: 'Pending',
        reason: 'BundleUnavailable',
      });
    });
    await lab.untilCondition('Ready', 'Healthy');
  });
});
