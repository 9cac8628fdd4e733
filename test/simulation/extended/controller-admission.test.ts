import { describe, expect, it } from 'vitest';
import { storeConfiguration } from '../../../internal/simulator/index.ts';
import { objectsOf, SECRET } from '../../../internal/store/kubernetes/index.ts';
import { differingTargets } from '../../../pkg/bundle/index.ts';
import { OWN_BUNDLES } from '../journeys/cluster.ts';
import { CLUSTER } from '../journeys/controller/management.ts';
import { aManagedCluster } from '../sample/managed-cluster.ts';

describe('an operation that drift keeps from starting', () => {
  it('lets the advised repair run first, and starts afterwards', async () => {
    const cluster = await aManagedCluster();
    const { world, management } = cluster;
    const [plane] = world.planes();
    const { config } = plane;
    await cluster.rotate('first', { targets: ['kubernetes-aggregator'] });
    await cluster.until('first', 'Completed');
    storeConfiguration(world, plane, config, { staged: false });
    await management.wait(60_000);

    await cluster.rotate('second', { targets: ['kubernetes-aggregator'] });
    await cluster.until('second', 'BundleMismatch');
    await management.wait(150_000);

    const { next, findings } = management.api.all('talosclusters')[0].status;
    expect(findings.map(({ kind }) => kind)).toContain('Drift');
    expect(next.commands.join()).toContain('config apply');
    expect((await cluster.operations.get('second')).status.remedies[0].args).toEqual(['config', 'apply']);
    const run = await cluster.ichor('config apply --yes');
    expect(run.code, run.stderr).toBe(0);
    await cluster.until('second', 'Completed');
  });
});

describe('a response to a leak', () => {
  it('records the leak, but does not abort the running operation, if the bundle may be outdated', async () => {
    const cluster = await aManagedCluster();
    const [plane] = cluster.world.planes();
    await cluster.rotate('planned', { targets: ['talos'] });
    await cluster.until('planned', 'AwaitingCredentials');
    const foreign = plane.config.replace(/(token: )\w{6}\./g, '$1abcdef.');
    storeConfiguration(cluster.world, plane, foreign, { staged: false });
    await cluster.management.wait(60_000);

    await cluster.rotate('leak', { targets: ['kubernetes-aggregator'], compromised: true });

    const { message } = await cluster.until('leak', 'BundleMismatch');
    expect(message).toContain('talos-token');
    expect((await cluster.operations.get('planned')).metadata.deletionTimestamp).toBeUndefined();
    expect(await cluster.leaked()).toContain(cluster.held()[0]);
  });

  it('first finishes a paused service-account key rotation, without waiting for old tokens to expire', async () => {
    const cluster = await aManagedCluster();
    const { operations, management } = cluster;
    const keyRotation = { targets: ['service-account'], tokenOverlapSeconds: 5 };
    await operations.create('planned', {
      spec: { clusterRef: { name: CLUSTER.name }, type: 'key-rotation', keyRotation },
    });
    while ((await operations.get('planned')).status?.stage !== 'Issuing') await management.wait(1_000);
    await operations.patch('planned', { spec: { paused: true, keyRotation: { tokenOverlapSeconds: 86_400 } } });
    await cluster.until('planned', 'PausedByUser');
    const { spec } = await operations.get('planned');

    await cluster.rotate('leak', { targets: ['talos-token'], compromised: true });

    await cluster.until('leak', 'Completed');
    expect(await operations.get('planned')).toMatchObject({ spec, status: { phase: 'Completed' } });
  });
});

describe('a rotation that the controller refuses because the Secret with the new bundle is unusable', () => {
  const to = (name) => ({ targets: ['talos-token'], to: { secretRef: { name } } });

  it('stores no copy of the Secret, and completes once the Secret is corrected', async () => {
    const cluster = await aManagedCluster();
    const { store, client } = cluster.management;
    const secrets = objectsOf(client, SECRET, CLUSTER.namespace);
    await cluster.rotate('first', to('own-1'));
    await cluster.until('first', 'Completed');
    await cluster.rotate('second', { targets: ['talos-token'] });
    await cluster.until('second', 'Completed');

    await cluster.rotate('again', to('own-1'));

    expect((await cluster.until('again', 'SourceRefused')).phase).toBe('Paused');
    expect((await store.listDocuments()).join()).not.toContain('source-');
    expect((await cluster.ichor('operation explain')).stdout).toContain('has used this secret before');
    expect((await cluster.ichor('cluster status')).stdout).toMatch(/^Next: .*ichor operation abort again/m);
    await secrets.patch('own-1', { data: (await secrets.get('own-2')).data });
    await cluster.until('again', 'Completed');
    expect(differingTargets((await store.readState()).bundle, OWN_BUNDLES[2])).not.toContain('talos-token');
  });

  it('advises deleting the TalosOperation, unless the rotation is a leak response', async () => {
    const cluster = await aManagedCluster();
    await cluster.rotate('planned', to('missing'));
    await cluster.rotate('leak', { ...to('missing'), compromised: true });

    expect((await cluster.until('planned', 'SourceRefused')).advice).toContain('delete talosoperation planned');
    expect((await cluster.until('leak', 'SourceRefused')).advice).not.toContain('delete talosoperation');
  });
});
