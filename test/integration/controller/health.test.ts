import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { crdOf } from '../../../api/generate/crd.ts';
import { TALOS_CLUSTER } from '../../../api/v1alpha1/resources/index.ts';
import { objectsOf } from '../../../internal/store/kubernetes/index.ts';
import { conditionOf, eventually, type ManagedLab, startManagedLab } from '../../real/controller/managed-lab.ts';
import { MANAGEMENT_TOOLS, type ManagementCluster, startManagementCluster } from '../../real/controller/management.ts';
import { type Replica, startReplica } from '../../real/controller/replica.ts';
import { describeReal } from '../../support/real.ts';
import { alertsIfUnchanged, alertsOf, type Scrape } from './alerts.ts';

const CRD = {
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  plural: 'customresourcedefinitions',
};
const ALL = { type: 'rotation', caRotation: undefined };
const ONE_NODE = { controlPlanes: 1, workers: 0 };

async function scrape(replica: Replica): Promise<Scrape> {
  return { text: await (await replica.get('/metrics')).text(), at: Date.now() };
}

describeReal("the controller's health reporting", { tools: MANAGEMENT_TOOLS, programs: ['helm', 'promtool'] }, () => {
  let server: ManagementCluster;
  beforeAll(async () => {
    server = await startManagementCluster();
  });
  afterAll(() => server[Symbol.asyncDispose]());
  const replicaFor = ({ store }: ManagedLab) =>
    startReplica(server.kubeconfig, ['-n', store.namespace, '--settle', '1s', '--resync', '5s']);

  it('raises no alert during a rotation of all secrets, which kstatus sees as in progress and then done', async () => {
    await using lab = await startManagedLab(server, ONE_NODE);
    const { metadata, status } = await lab.apply('all', ALL);
    expect(status?.observedGeneration).toBeLessThan(metadata.generation);
    await using replica = await replicaFor(lab);
    const acknowledged = lab.acknowledge('all');
    const scrapes: Scrape[] = [];
    const health = new Set<string>();
    for (let isDone = false; !isDone; await sleep(2_000)) {
      scrapes.push(await scrape(replica));
      const { status: now } = (await lab.operations.get('all')) ?? {};
      const types = now?.conditions.filter((each) => each.status === 'True').map(({ type }) => type) ?? [];
      if (now?.observedGeneration)
        health.add(types.filter((type) => /^(Reconciling|Stalled|Complete)$/.test(type)).join());
      isDone = now?.phase === 'Completed';
    }
    await acknowledged;
    await lab.untilCondition('Healthy', 'Healthy');

    expect([...health]).toEqual(['Reconciling', 'Complete']);
    expect(await alertsOf(scrapes)).toEqual([]);
    expect(await alertsIfUnchanged(await scrape(replica))).toEqual([]);
  });

  it('alerts while a refused leak response exists, and when a node is unreachable', async () => {
    await using lab = await startManagedLab(server, ONE_NODE);
    await using replica = await replicaFor(lab);
    await lab.apply('leak', { ...ALL, rotation: { compromised: true, to: { secretRef: { name: 'mistyped' } } } });
    await lab.untilCondition('SecretsExposed', 'LeakedSecretInUse');

    expect(conditionOf(await lab.operations.get('leak'), 'Stalled')).toMatchObject({ status: 'True' });
    expect(conditionOf(await lab.store.readCluster(), 'Healthy')?.status).toBe('False');
    await eventually(async () =>
      expect(await alertsIfUnchanged(await scrape(replica))).toEqual(['IchorRotationFailing', 'IchorSecretsExposed']),
    );

    await lab.operations.delete('leak');
    // Withdraw the false alarm, because the leak outlives its response.
    await lab.store.removeDocument('leaked-secrets.yaml');
    await lab.untilCondition('Healthy', 'Healthy');
    lab.lab.break('power-loss', 'cp1');
    await lab.untilCondition('Ready', 'Unreachable');
    await eventually(async () =>
      expect(await alertsIfUnchanged(await scrape(replica))).toEqual(['IchorClusterUnknown']),
    );
  });

  it('alerts when there are no metrics', async () => {
    expect(await alertsIfUnchanged({ text: '', at: 0 })).toEqual(['IchorControllerDown']);
  });

  it('fails readiness if the CRDs are outdated, names the fix, and marks the status as stale', async () => {
    await using lab = await startManagedLab(server, ONE_NODE);
    await using replica = await replicaFor(lab);
    await lab.untilCondition('Healthy', 'Healthy');
    const install = ({ spec }) => objectsOf(server.client, CRD).patch('talosclusters.ichor.maesh.dev', { spec });
    const outdated = crdOf(TALOS_CLUSTER);
    delete outdated.spec.versions[0].schema.openAPIV3Schema.properties.status.properties.findings;
    await install(outdated);

    await eventually(async () => expect((await replica.get('/readyz')).status).toBe(503));
    expect(await (await replica.get('/readyz')).text()).toMatch(/TalosCluster\.status\.findings.*kubectl apply/);
    await eventually(async () => {
      const cluster = await lab.store.readCluster();
      const status = { ...cluster.status, staleAt: cluster.status?.observedAt };
      await objectsOf(server.client, TALOS_CLUSTER, lab.store.namespace).replaceStatus(cluster, status);
    });
    await lab.untilCondition('Ready', 'StatusStale');
    expect(await alertsIfUnchanged(await scrape(replica))).toEqual(['IchorClusterUnknown', 'IchorControllerDown']);

    await install(crdOf(TALOS_CLUSTER));
    await lab.untilCondition('Healthy', 'Healthy');
    expect((await replica.get('/readyz')).status).toBe(200);
  });
});
