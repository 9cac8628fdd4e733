import { afterAll, beforeAll, expect, it } from 'vitest';
import { HANDOFF_ANNOTATION, handoffToken, ROTATION_FINALIZER } from '../../../api/v1alpha1/index.ts';
import { TALOS_CLUSTER } from '../../../api/v1alpha1/resources/index.ts';
import { getCluster, objectsOf } from '../../../internal/store/kubernetes/index.ts';
import { createRotationRecord, writeRotationRecord } from '../../../pkg/bundle/index.ts';
import { createCa } from '../../../pkg/pki/index.ts';
import { startIchor } from '../../e2e/ichor-process.ts';
import { conditionOf, eventually, startManagedLab } from '../../real/controller/managed-lab.ts';
import { MANAGEMENT_TOOLS, type ManagementCluster, startManagementCluster } from '../../real/controller/management.ts';
import { type Replica, startReplica } from '../../real/controller/replica.ts';
import { describeReal } from '../../support/real.ts';
import { directoryRun } from './directory-run.ts';

describeReal('a controller with two replicas', { tools: MANAGEMENT_TOOLS }, () => {
  const running = new AsyncDisposableStack();
  let server: ManagementCluster;
  let replica: Replica;
  beforeAll(async () => {
    server = running.use(await startManagementCluster());
    for (const POD_NAME of ['a', 'b'])
      replica = running.use(await startReplica(server.kubeconfig, ['--settle', '1s'], { POD_NAME }));
  });
  afterAll(() => running.disposeAsync());

  it.concurrent("keeps a rotation's new CAs when the bundle Secret is reverted, edited and deleted", async () => {
    await using lab = await startManagedLab(server);
    const { secrets, operations, until, store } = lab;
    await lab.apply('rotate');
    const { certificates } = (await until('rotate', { reason: 'AwaitingCredentials' })).status.caRotation;

    await secrets.patch('lab-bundle', { data: { 'rotation.yaml': null } });
    await secrets.patch('lab-bundle', { stringData: { 'secrets.yaml': 'cluster: {}' } });
    await secrets.delete('lab-bundle');
    await lab.acknowledge('rotate');
    await until('rotate', { phase: 'Completed' });
    await lab.untilCondition('BundleBackupStale', 'BundleChanged');
    await eventually(async () => expect(await store.leaseHolder()).toBeUndefined());

    // The finished operation must not run again after a spec change, as a copy without status, or when recreated.
    const { metadata } = await operations.patch('rotate', { spec: { previousBundle: 'Remove' } });
    await lab.apply('copy', {}, { annotations: metadata.annotations });
    await until('copy', { phase: 'Pending', reason: 'CompletionUnverified' });
    await operations.delete('rotate');
    await lab.untilGone('rotate');
    await lab.apply('rotate', {}, { annotations: metadata.annotations });
    await until('rotate', { phase: 'Completed', observedGeneration: 1 });
    await operations.delete('rotate');
    await lab.untilGone('rotate');
    await lab.apply('rotate');
    await until('rotate', { phase: 'Completed', message: expect.stringContaining('was not run again') });
    await eventually(async () => expect(await store.leaseHolder()).toBeUndefined());
    const { bundle, record } = await store.readState();
    expect([bundle.talos.certificate.fingerprint, record]).toEqual([certificates[0]?.new, undefined]);
  });

  it.concurrent('rotates the encryption key and reports it in the metrics', async () => {
    await using lab = await startManagedLab(server);
    const keyOf = async () => (await lab.store.readState()).bundle.secretboxEncryptionSecret?.expose();
    const before = await keyOf();
    await lab.apply('rotate', { type: 'key-rotation', caRotation: undefined });
    await lab.untilCondition('Ready', 'KeyRotationInProgress');
    await lab.until('rotate', { phase: 'Completed' });
    await lab.untilCondition('BundleBackupStale', 'BundleChanged');

    expect(await keyOf()).not.toBe(before);
    await eventually(async () =>
      expect(await (await replica.get('/metrics')).text()).toMatch(/migration_state\{.*"Completed"\} 1/),
    );
  });

  it.concurrent('runs other operations while a key rotation fails preflight, then retries that rotation', async () => {
    await using lab = await startManagedLab(server);
    const keyRotation = { keyFrom: { document: 'supplied.yaml' } };
    await lab.apply('keys', { type: 'key-rotation', caRotation: undefined, keyRotation });
    await lab.until('keys', { phase: 'Paused', reason: 'KeyConflict' });

    await lab.apply('rotate');
    await lab.untilCondition('Ready', 'CARotationInProgress');
    const secret = btoa('k'.repeat(32));
    await lab.store.writeDocument('supplied.yaml', JSON.stringify({ secret, readKeys: [] }));
    await lab.acknowledge('rotate');
    await lab.until('rotate', { phase: 'Completed' });
    await lab.until('keys', { phase: 'Completed' });

    expect((await lab.store.readState()).bundle.secretboxEncryptionSecret?.expose()).toBe(secret);
  });

  it.concurrent('abandons a deleted rotation, and names the node whose etcd must restart', async () => {
    await using lab = await startManagedLab(server);
    const { store } = lab;
    const before = (await lab.secrets.get('lab-bundle'))?.data;
    await lab.apply('rotate', { caRotation: { targets: ['talos', 'etcd'] } });
    await lab.until('rotate', { reason: 'AwaitingCredentials' });
    await lab.apply('queued', {}, { finalizers: [ROTATION_FINALIZER] });
    await lab.until('queued', { phase: 'Pending', reason: 'ForeignOperation' });

    for (const name of ['queued', 'rotate']) {
      await lab.operations.delete(name);
      await lab.untilGone(name);
    }

    expect((await lab.secrets.get('lab-bundle'))?.data).toEqual(before);
    await eventually(async () => {
      expect((await store.listMachines()).map((each) => conditionOf(each, 'Ready')?.reason)).toEqual([
        'RebootRequired',
        'Healthy',
      ]);
      expect(await store.leaseHolder()).toBeUndefined();
      const events = objectsOf(server.client, { apiVersion: 'v1', kind: 'Event', plural: 'events' }, store.namespace);
      expect(await events.list({ fieldSelector: 'involvedObject.kind=TalosCluster,reason=Abandoning' })).toMatchObject([
        { type: 'Normal', message: expect.stringContaining('operation rotate: aborted in AwaitingCredentials') },
        { type: 'Warning', message: expect.stringContaining('The abort invalidated the new talosconfig') },
      ]);
    });
  });

  it.concurrent("keeps a cluster's keys if its TalosCluster is deleted past the point of no return", async () => {
    await using lab = await startManagedLab(server);
    const { operations, store } = lab;
    // Store the rotation record in advance, so that the test knows the new CA's fingerprint, which acknowledges the
    // hand-off, before the operation exists.
    const kubernetes = await createCa('kubernetes', { now: Date.now(), backdateMs: 300_000 });
    const record = createRotationRecord((await store.readState()).bundle, { kubernetes });
    await lab.secrets.patch('lab-bundle', { stringData: { 'rotation.yaml': writeRotationRecord(record) } });
    const token = `kubernetes=${kubernetes.certificate.fingerprint.slice(0, 16)}`;
    await lab.apply(
      'rotate',
      { caRotation: { targets: ['kubernetes'] } },
      { annotations: { [HANDOFF_ANNOTATION]: token } },
    );
    const waiting = await lab.until('rotate', { reason: 'AwaitingCredentials' });
    expect([handoffToken(waiting.status.caRotation), waiting.metadata.annotations]).toEqual([token, {}]);

    await lab.acknowledge('rotate');
    await lab.until('rotate', { stage: expect.stringMatching(/Issuing|Dropping/) });
    await operations.delete('rotate');
    await objectsOf(server.client, TALOS_CLUSTER, store.namespace).delete('lab');
    await eventually(async () =>
      expect(conditionOf(await operations.get('rotate'), 'DeletionHeld')?.reason).toBe('PastPointOfNoReturn'),
    );
    await lab.untilGone('rotate');
    await eventually(async () => expect(await getCluster(server.client, store)).toBeUndefined());

    const kept = await lab.secrets.list();
    expect(kept.map(({ metadata }) => metadata.name)).toEqual(
      expect.arrayContaining(['lab-bundle', expect.stringContaining('lab.archive.')]),
    );
    expect(kept.flatMap(({ metadata }) => metadata.ownerReferences ?? [])).toEqual([]);
  });

  it.concurrent('says why an operation cannot start, and never rotates at the same time as the CLI', async () => {
    await using lab = await startManagedLab(server);
    await lab.apply('hook', { evacuationHook: '/usr/bin/true' });
    await lab.apply('typo', { clusterRef: { name: 'lob' } });
    await lab.until('hook', {
      phase: 'Pending',
      reason: 'InvalidSpec',
      message: expect.stringContaining('spec.evacuationHook'),
    });
    await eventually(async () => expect((await lab.operations.get('typo'))?.status?.reason).toBe('ClusterNotFound'));

    const { store, create, run } = await directoryRun(lab.lab.directory);
    await create();
    await run('hand-off');
    await lab.apply('rotate');
    await lab.until('rotate', { reason: 'ForeignOperation', message: expect.stringContaining('a cluster directory') });
    expect((await lab.store.readState()).record).toBeUndefined();

    await store.deleteOperation('local');
    await run('hand-off');
    await lab.until('rotate', { reason: 'AwaitingCredentials' });
    const repair = startIchor(['config', 'apply', '--dry-run', '--dir', lab.lab.directory], {
      home: lab.lab.directory,
    });
    expect([await repair.ended, repair.output()]).toEqual([4, expect.stringContaining('from the controller')]);
    await create();
    await expect(run('hand-off')).rejects.toThrow('from the controller');
    expect((await store.readState()).record).toBeUndefined();
  });
});
