import { randomBytes } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { ciphersFor } from '../../../internal/rotation/keys/resources.ts';
import { addSecrets, answer, type SimMachine, unreadableObjects } from '../../../internal/simulator/index.ts';
import { readLayout } from '../../../pkg/machineconfig/index.ts';
import { startManagedLab } from '../../real/controller/managed-lab.ts';
import { MANAGEMENT_TOOLS, startManagementCluster } from '../../real/controller/management.ts';
import { startReplica } from '../../real/controller/replica.ts';
import { describeReal } from '../../support/real.ts';
import { applyPolicy, exampleSpec } from './applied-policy.ts';
import { runPair } from './pair-scenario.ts';

function markStandby(world): SimMachine {
  const [machine] = world.planes();
  const body = { metadata: { name: 'ichor-standby' } };
  answer(world, machine, { method: 'POST', path: '/api/v1/namespaces/kube-system/configmaps', query: {}, body });
  return machine;
}

describeReal('a RotationPolicy for an Active and a Standby lab', { tools: MANAGEMENT_TOOLS }, () => {
  it('derives the same keys on both sides', async () => {
    await using server = await startManagementCluster();
    await using active = await startManagedLab(server, { controlPlanes: 1, workers: 0 });
    await using standby = await startManagedLab(server, { controlPlanes: 1, workers: 0 });
    const { world } = standby.lab;
    const machine = markStandby(world);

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

  it('gives the Standby the key for a resource that the Active encrypts but the policy does not list', async () => {
    await using server = await startManagementCluster();
    await using east = await startManagedLab(server, { controlPlanes: 1, workers: 0 });
    await using west = await startManagedLab(server, { controlPlanes: 1, workers: 0 });
    const machine = markStandby(west.lab.world);
    await using _replica = await startReplica(server.kubeconfig, []);
    const keyRotation = { targets: ['etcd-encryption'], resources: ['configmaps'] };
    await east.apply('more', { type: 'key-rotation', caRotation: undefined, keyRotation });
    await east.until('more', { phase: 'Completed' });
    const root = { data: { 'root-key': randomBytes(32).toString('base64') } };
    for (const { secrets } of [east, west]) await secrets.create('derivation-root', root);
    const active = await applyPolicy(server, east.store, await exampleSpec('policy-pair'));
    const standby = await applyPolicy(server, west.store, await exampleSpec('policy-pair'));

    await active.until({ pair: { phase: 'WaitingApproval' } });
    const file = join(server.plane.directory, 'seeds.yaml');
    await writeFile(file, (await active.ichor('seed export keys')).stdout);
    await standby.ichor(`seed import keys -f ${file}`);
    await standby.until({ pair: { phase: 'Prepared' } });

    expect(ciphersFor(readLayout(machine.config, 'west'), 'configmaps')).toContainEqual(
      expect.objectContaining({ name: expect.stringMatching(/^r1-/) }),
    );
  });
});
