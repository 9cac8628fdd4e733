import { expect, it } from 'vitest';
import { startKubeServer } from '../../test/builders/kube-server.ts';
import { listUpgraders } from './upgraders.ts';

async function upgradersAmong(lists) {
  await using server = await startKubeServer({
    answer({ path }) {
      const items = lists[path.split('/').at(-1)];
      return items ? { json: { items } } : { status: 404, json: { kind: 'Status', reason: 'NotFound', code: 404 } };
    },
  });
  return await listUpgraders(server.client());
}

const upgrade = (phase, annotations = {}) => ({ metadata: { name: 'cluster', annotations }, status: { phase } });

it('finds no upgrade controller where none has a resource', async () => {
  expect(await upgradersAmong({ talosupgrades: [] })).toEqual([]);
});

it('finds what tuppr is working on, even after it was suspended', async () => {
  expect(
    await upgradersAmong({
      talosupgrades: [upgrade('Completed')],
      kubernetesupgrades: [upgrade('Upgrading')],
      nodes: [],
    }),
  ).toEqual([{ name: 'tuppr', active: ['KubernetesUpgrade cluster'], isSuspended: false }]);
  expect(
    await upgradersAmong({
      talosupgrades: [upgrade('Pending', { 'tuppr.home-operations.com/suspend': 'true' })],
      nodes: [{ metadata: { name: 'w1' } }],
    }),
  ).toEqual([{ name: 'tuppr', active: ['Node w1'], isSuspended: true }]);
});

it('finds the Plans that system-upgrade-controller is applying', async () => {
  const plan = (name, applying) => ({ metadata: { namespace: 'upgrades', name }, status: { applying } });

  expect(await upgradersAmong({ plans: [plan('talos', ['cp1']), plan('kubernetes', null)] })).toEqual([
    { name: 'system-upgrade-controller', active: ['Plan upgrades/talos'], isSuspended: false },
  ]);
});
