import { expect, it } from 'vitest';
import { addSecrets, answer, type SimMachine, unreadableObjects } from '../../../internal/simulator/index.ts';
import { startManagedLab } from '../../real/controller/managed-lab.ts';
import { MANAGEMENT_TOOLS, startManagementCluster } from '../../real/controller/management.ts';
import { describeReal } from '../../support/real.ts';
import { runPair } from './pair-scenario.ts';

describeReal('a pair of labs', { tools: MANAGEMENT_TOOLS }, () => {
  it('derives the same keys on both sides', async () => {
    await using server = await startManagementCluster();
    await using active = await startManagedLab(server, { controlPlanes: 1, workers: 0 });
    await using standby = await startManagedLab(server, { controlPlanes: 1, workers: 0 });
    const { world } = standby.lab;
    const machine = world.planes()[0] as SimMachine;
    const body = { metadata: { name: 'ichor-standby' } };
    answer(world, machine, { method: 'POST', path: '/api/v1/namespaces/kube-system/configmaps', query: {}, body });

    await runPair(server, {
      active: active.store,
      standby: standby.store,
      async replicate() {
        const key = active.lab.world.planes()[0]?.plane?.apiServer.storageKeys[0];
        addSecrets(world, 1, key);
        expect(unreadableObjects(world, machine)).toEqual([]);
        return key?.name ?? '';
      },
    });
  }, 1_200_000);
});
