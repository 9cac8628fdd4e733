import { expect, it } from 'vitest';
import { openQuickStore } from '../journeys/quick-store.ts';
import { aCluster, exited } from './cli-cluster.ts';

it.each([
  ['fills in System, as the CRD of 0.13.0 does', { restartWorkloads: 'System' }, 'Needed'],
  ['fills in nothing', {}, undefined],
])('runs the restart policy that it planned if the store %s', async (_what, defaults, stored) => {
  const openStore: typeof openQuickStore = async (...args) => {
    const store = await openQuickStore(...args);
    const create = store.createOperation.bind(store);
    store.createOperation = (operation) => create({ ...operation, spec: { ...defaults, ...operation.spec } });
    return store;
  };
  const { ichor } = await aCluster(1, {}, { openStore });

  exited(await ichor('cluster rotate --only service-account --yes --settle 1s'));

  expect(JSON.parse(exited(await ichor('operation get -o json'))).spec.restartWorkloads).toBe(stored);
});
