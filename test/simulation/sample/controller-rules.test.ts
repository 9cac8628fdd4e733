import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { describe, expect, it } from 'vitest';
import { JOIN_TARGETS } from '../../../api/v1alpha1/index.ts';
import { ROTATION_POLICY } from '../../../api/v1alpha1/resources/index.ts';
import { objectsOf } from '../../../internal/store/kubernetes/index.ts';
import { CLUSTER } from '../journeys/controller/management.ts';
import { aManagedCluster } from './managed-cluster.ts';

describe('the controller', () => {
  it.each([
    [['typo'], { status: 'False', reason: 'NoClusters', message: expect.stringContaining('typo') }],
    [['typo', CLUSTER.name], { status: 'True' }],
  ])('calls a policy for %j Ready only if one of its clusters exists', async (names, ready) => {
    const { policy, management } = await aManagedCluster();
    const { metadata } = await policy({ clusters: { names }, etcdEncryption: { interval: '168h' } });
    await management.wait(10_000);

    const { status } = await objectsOf(management.client, ROTATION_POLICY, CLUSTER.namespace).get(metadata.name);

    expect(status.conditions.find(({ type }) => type === 'Ready')).toMatchObject(ready);
  });

  it('rotates and exports for a policy that shares a secret with an older policy', async () => {
    const { policy, management, operations } = await aManagedCluster();
    const policies = objectsOf(management.client, ROTATION_POLICY, CLUSTER.namespace);
    await policy({ talosToken: { interval: '30d' } });
    await management.wait(5_000);
    const spec = { talosToken: { interval: '1m' }, bootstrapToken: { interval: '2m' } };
    const recipients = [await identityToRecipient(await generateX25519Identity())];
    await policies.create('added', { spec: { clusters: { names: [CLUSTER.name] }, export: { recipients }, ...spec } });
    await management.wait(200_000);

    expect((await operations.list()).map((each) => each.spec.rotation.targets)).toEqual([['bootstrap-token']]);
    expect(management.api.all('secrets').map(({ metadata }) => metadata.name)).toContain(`${CLUSTER.name}-export`);
    expect((await policies.get('added')).status.conditions[0]).toMatchObject({
      status: 'False',
      reason: 'PolicyConflict',
      message: `${CLUSTER.name}: only the older policy keys rotates talos-token`,
    });
  });

  it('does not rerun a finished operation that a backup tool has restored without its status', async () => {
    const cluster = await aManagedCluster();
    const { api, wait } = cluster.management;
    await cluster.rotate('token', { targets: ['bootstrap-token'] });
    await cluster.until('token', 'Completed');
    await wait(10_000);
    const [secrets, applies] = [cluster.held(), cluster.applies()];
    const { metadata, spec } = await cluster.operations.get('token');

    await cluster.whileStopped(async () => {
      api.restore('talosoperations', []);
      await cluster.operations.create('token', { metadata: { annotations: metadata.annotations }, spec });
    });
    await wait(60_000);

    expect((await cluster.operations.get('token')).status.phase).toBe('Completed');
    expect(cluster.applies()).toBe(applies);
    expect(cluster.held()).toEqual(secrets);
  });

  it.each([
    ["the store's history", true],
    ["the rotated cluster's history", false],
  ])('does not rerun a recreated operation that %s lists as finished', async (_where, compromised) => {
    const cluster = await aManagedCluster();
    const { api, store, wait } = cluster.management;
    const rotation = { targets: JOIN_TARGETS, compromised };
    await cluster.rotate('join', rotation);
    await cluster.until('join', 'Completed');
    await wait(10_000);
    const applies = cluster.applies();

    await cluster.whileStopped(async () => {
      api.restore('talosoperations', []);
      await store.removeDocument('evidence-join.yaml');
      if (!compromised) await store.removeDocument('cluster-history.yaml');
      await cluster.rotate('join', rotation);
    });

    await cluster.until('join', 'NameReused');
    expect(cluster.applies()).toBe(applies);
  });

  it('responds to a leak while another operation waits at its hand-off', async () => {
    const cluster = await aManagedCluster();
    const before = cluster.held();
    await cluster.rotate('planned', { targets: ['talos'] });
    await cluster.until('planned', 'AwaitingCredentials');

    await cluster.rotate('leak', { targets: JOIN_TARGETS, compromised: true });

    await cluster.until('leak', 'Completed');
    expect(await cluster.operations.get('planned')).toBeUndefined();
    expect(cluster.held().filter((each) => !before.includes(each))).toHaveLength(JOIN_TARGETS.length);
  });
});
