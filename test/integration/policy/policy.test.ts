import { randomBytes } from 'node:crypto';
import { armor, Decrypter, generateX25519Identity, identityToRecipient } from 'age-encryption';
import { afterAll, beforeAll, expect, it, onTestFailed } from 'vitest';
import { ROTATION_POLICY, TALOS_CLUSTER, UNEXPORTED_KEYS_FINALIZER } from '../../../api/v1alpha1/resources/index.ts';
import type { Lab } from '../../../internal/lab/index.ts';
import { storedObjects } from '../../../internal/simulator/index.ts';
import { restartStaticPods } from '../../../internal/simulator/transitions.ts';
import { objectsOf } from '../../../internal/store/kubernetes/index.ts';
import { conditionOf, eventually, startManagedLab } from '../../real/controller/managed-lab.ts';
import { MANAGEMENT_TOOLS, type ManagementCluster, startManagementCluster } from '../../real/controller/management.ts';
import { startReplica } from '../../real/controller/replica.ts';
import { describeReal } from '../../support/real.ts';
import { applyPolicy, exampleSpec } from './applied-policy.ts';

describeReal('a RotationPolicy', { tools: MANAGEMENT_TOOLS }, () => {
  let server: ManagementCluster;
  beforeAll(async () => {
    server = await startManagementCluster();
  });
  afterAll(() => server?.[Symbol.asyncDispose]());

  it('is accepted with each example spec from the docs, and rejected with an invalid field', async () => {
    const policies = objectsOf(server.client, ROTATION_POLICY, await server.newNamespace());
    const create = (spec: object): Promise<unknown> =>
      policies.create('bad', { spec: { clusters: { selector: {} }, ...spec } });

    for (const name of ['policy-weekly', 'policy-fleet', 'policy-pair'])
      await policies.create(name, { spec: await exampleSpec(name) });

    await expect(create({ etcdEncryption: { interval: 'weekly' } })).rejects.toThrow('spec.etcdEncryption.interval');
    await expect(create({ etcdEncryption: {}, clusters: {} })).rejects.toThrow('set names or selector');
    await expect(create({})).rejects.toThrow('set etcdEncryption');
  });

  it('rotates to the latest encryption key in keySecretRef if the user changes that key during the Accepting stage', async () => {
    await using managed = await startManagedLab(server, { controlPlanes: 1, workers: 0 });
    const { store, secrets, operations, lab } = managed;
    await using replica = await startReplica(server.kubeconfig, ['-n', store.namespace]);
    onTestFailed(() => console.log(replica.log()));
    const inGit = (await secrets.get('lab-bundle'))?.data;
    await managed.apply('rejected', { evacuationHook: '/usr/bin/true' });
    const identity = await generateX25519Identity();
    const policy = await applyPolicy(server, store, {
      etcdEncryption: {},
      export: { recipients: [await identityToRecipient(identity)] },
    });
    await policy.until({ state: 'UpToDate', revision: 0 });

    await secrets.create('mine', { stringData: { key: 'too short' } });
    await policy.patch({ etcdEncryption: { keySecretRef: { name: 'mine' } } });
    await policy.until({ reason: 'InvalidPolicy' });
    expect(conditionOf(await policy.read(), 'Ready')?.message).toContain(
      'spec.etcdEncryption.keySecretRef: Secret mine must hold 32 bytes',
    );
    expect((await operations.list()).map(({ status }) => status?.reason)).toEqual(['InvalidSpec']);

    // The API server stays down after its first restart, which holds the operation in Accepting.
    const release = holdApiServers(lab);
    await secrets.patch('mine', { data: { key: randomBytes(32).toString('base64') } });
    const { current } = await policy.until({ current: { state: 'Created' } });
    const name = current?.operation ?? '';
    await managed.until(name, { stage: 'Accepting' });
    const key = randomBytes(32).toString('base64');
    await secrets.patch('mine', { stringData: { key: `${key}\n` } });
    await eventually(async () => expect((await operations.get(name))?.metadata.generation).toBe(2));
    release();

    await policy.until({
      state: 'UpToDate',
      revision: 1,
      runs: 1,
      nodes: [{ state: 'Success', revision: 1 }],
      migration: { state: 'Success', resources: ['secrets'] },
    });
    expect((await store.readOperation(name))?.status.keyRotation?.history.map(({ state }) => state)).toEqual([
      'Completed',
      'Interrupted',
    ]);
    expect(
      new Set(
        storedObjects(lab.world)
          .filter(({ resource }) => resource.kind === 'Secret')
          .map((object) => object.key.secret),
      ),
    ).toEqual(new Set([key]));
    expect((await store.listDocuments()).filter((each) => each.startsWith('key-for-'))).toEqual([]);
    await eventually(async () => {
      const decrypter = new Decrypter();
      decrypter.addIdentity(identity);
      const sealed = atob((await secrets.get('lab-export'))?.data?.['secrets.yaml.age'] ?? '');
      expect(await decrypter.decrypt(armor.decode(sealed), 'text')).toContain(`secretboxencryptionsecret: ${key}`);
    });
    await managed.untilCondition('BundleBackupStale', 'BackupCurrent');
    expect(await (await replica.get('/metrics')).text()).toMatch(/^ichor_policy_revision\{.*cluster="lab"\} 1$/m);
    expect((await policy.ichor('policy status')).stdout).toMatch(/^lab +1 +UpToDate/m);
    expect(replica.log() + JSON.stringify([await policy.read(), await operations.list()])).not.toContain(key);

    // The cluster reports NeedsAttention until the refused operation is deleted.
    await managed.untilCondition('Ready', 'NeedsAttention');
    await operations.delete('rejected');

    // A GitOps tool puts the bundle from before the rotation back.
    const exported = (await secrets.get('lab-export'))?.data;
    await secrets.patch('lab-bundle', { data: inGit });
    await objectsOf(server.client, TALOS_CLUSTER, store.namespace).patch('lab', {
      spec: { endpoints: (await store.readCluster()).spec.endpoints.map((each) => `${each}:50000`) },
    });
    await managed.untilCondition('BundleSecretStale', 'SecretReverted');
    await managed.untilCondition('Ready', 'Healthy');
    expect((await secrets.get('lab-export'))?.data).toEqual(exported);
    // The recovery Secret keeps its finalizer although the policy exported the bundle, because deleting the namespace
    // would delete that export too.
    expect((await secrets.get('lab.recovery'))?.metadata).toMatchObject({ finalizers: [UNEXPORTED_KEYS_FINALIZER] });
  }, 600_000);
});

/** Makes the next start of each API server last until the returned function is called. */
function holdApiServers({ world }: Lab): () => void {
  const { podStart } = world.timing;
  Object.assign(world.timing, { podStart: [3_600_000, 3_600_000] });
  return () => {
    Object.assign(world.timing, { podStart });
    for (const machine of world.planes()) restartStaticPods(world, machine);
  };
}
