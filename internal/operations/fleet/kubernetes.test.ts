import { expect, it } from 'vitest';
import { createKubernetesFleet } from './kubernetes.ts';

const NOW = '2026-03-09T00:00:00.000Z';
const MESSAGE = 'Unverified: apps/vault.';

const cacheOf = (...items) => ({ list: () => items, ofCluster: () => items, synced: Promise.resolve() });

it.each([
  ['True', 'Healthy', []],
  ['Unknown', 'UnverifiedWorkloads', [{ kind: 'Unreadable', message: MESSAGE }]],
])('shows a cluster as fully checked only without unverified workloads (%s)', async (status, reason, findings) => {
  const conditions = [{ type: 'Healthy', status, reason, message: MESSAGE, lastTransitionTime: NOW }];
  const cluster = {
    metadata: { namespace: 'ichor', name: 'prod' },
    spec: {},
    status: { observedAt: NOW, certificates: [], findings: [], conditions },
  };
  const fleet = createKubernetesFleet({
    clock: { now: () => Date.parse(NOW) },
    clusters: cacheOf(cluster),
    machines: cacheOf(),
    operations: cacheOf(),
    policies: cacheOf(),
  });

  expect(await fleet.list('')).toMatchObject([{ name: 'prod', problem: '', findings }]);
});
