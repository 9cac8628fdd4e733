import { expect, it, onTestFailed } from 'vitest';
import { crdOf } from '../../../api/generate/crd.ts';
import { pendingStatus } from '../../../api/v1alpha1/index.ts';
import { DEFINITIONS, ROTATION_POLICY, TALOS_CLUSTER } from '../../../api/v1alpha1/resources/index.ts';
import { objectsOf } from '../../../internal/store/kubernetes/index.ts';
import { applyPolicy } from '../../integration/policy/applied-policy.ts';
import { describeReal } from '../../support/real.ts';
import { conditionOf, eventually, startManagedLab } from './managed-lab.ts';
import { MANAGEMENT_TOOLS, type ManagementCluster, startManagementCluster } from './management.ts';
import { startReplica } from './replica.ts';

/** Adds the field `addedLater` to the spec and the status of every CRD. */
async function upgradeCrds({ client }: ManagementCluster): Promise<void> {
  const kind = 'CustomResourceDefinition';
  const crds = objectsOf(client, { apiVersion: 'apiextensions.k8s.io/v1', kind, plural: 'customresourcedefinitions' });
  for (const definition of DEFINITIONS) {
    const { spec } = JSON.parse(JSON.stringify(crdOf(definition)));
    const { properties } = spec.versions[0].schema.openAPIV3Schema;
    for (const part of [properties.spec, properties.status]) part.properties.addedLater = { type: 'string' };
    await crds.patch(`${definition.plural}.ichor.maesh.dev`, { spec });
  }
}

describeReal("a later release's resources", { tools: MANAGEMENT_TOOLS }, () => {
  it('are shown, keep their unknown fields, and are not acted on', async () => {
    await using server = await startManagementCluster();
    await using managed = await startManagedLab(server);
    const { operations, store } = managed;
    const { namespace } = store;
    const later = { addedLater: 'x' };
    await upgradeCrds(server);
    const created = await eventually(() => managed.apply('later', later));
    const status = { ...pendingStatus(), ...later, phase: 'InProgress', stage: 'Accepting', reason: 'AddedLater' };
    const stored = await eventually(() => operations.replaceStatus(created, status));
    const empty = { observedGeneration: 1, conditions: [], ...later };
    const clusters = objectsOf(server.client, TALOS_CLUSTER, namespace);
    const policy = await eventually(() => applyPolicy(server, store, { talosToken: {}, ...later }));
    const policies = objectsOf(server.client, ROTATION_POLICY, namespace);
    await eventually(async () =>
      clusters.replaceStatus(await store.readCluster(), {
        ...empty,
        observedAt: '2026-01-01T00:00:00Z',
        certificates: [],
      }),
    );
    await eventually(async () => policies.replaceStatus(await policy.read(), { ...empty, clusters: [] }));

    await using replica = await startReplica(server.kubeconfig);
    onTestFailed(() => console.log(replica.log()));

    const events = objectsOf(server.client, { apiVersion: 'v1', kind: 'Event', plural: 'events' }, namespace);
    await eventually(async () => {
      expect((await store.readCluster()).status).toMatchObject({ ...later, activeOperation: 'later' });
      expect((await policy.read()).status).toMatchObject(later);
      expect(conditionOf(await policy.read(), 'Ready').message).toMatch(/spec\.addedLater.*upgrade Ichor/);
      expect(await events.list()).toContainEqual(expect.objectContaining({ reason: 'UpgradeRequired' }));
    });
    for (const line of ['operation list', 'operation get later', 'policy status'])
      expect(await policy.ichor(line), line).toMatchObject({ code: 0 });
    for (const line of ['operation pause later', 'operation abort later --yes'])
      expect((await policy.ichor(line)).stderr, line).toContain('upgrade Ichor');
    expect(await operations.list()).toEqual([stored]);
  }, 600_000);
});
