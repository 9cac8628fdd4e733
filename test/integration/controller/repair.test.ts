import { setTimeout } from 'node:timers/promises';
import { expect, it, onTestFailed } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { type SimMachine, storeConfiguration } from '../../../internal/simulator/index.ts';
import { readEvidence } from '../../../internal/store/evidence.ts';
import { renderJoinSecrets } from '../../../pkg/machineconfig/index.ts';
import { newJoinSecrets } from '../../../pkg/pki/index.ts';
import { startManagedLab } from '../../real/controller/managed-lab.ts';
import { MANAGEMENT_TOOLS, startManagementCluster } from '../../real/controller/management.ts';
import { startReplica } from '../../real/controller/replica.ts';
import { describeReal } from '../../support/real.ts';

const documentsOf = (config) => parseAllDocuments(config).map((document) => document.toJS());

describeReal('a TalosOperation of the type repair', { tools: MANAGEMENT_TOOLS }, () => {
  it("restores a worker's drifted cluster identity, but applies no config to a node that has reverted to the old Talos CA", async () => {
    await using server = await startManagementCluster();
    await using managed = await startManagedLab(server);
    await using replica = await startReplica(server.kubeconfig);
    onTestFailed(() => console.log(replica.log()));
    const { world } = managed.lab;
    const [plane, worker] = ['cp1', 'w1'].map((name) => world.find(name)) as [SimMachine, SimMachine];
    const [planeConfig, workerConfig] = [plane.config, worker.config];
    const repair = { type: 'repair', caRotation: undefined };

    const drifted = renderJoinSecrets(workerConfig, newJoinSecrets(['cluster-identity']));
    storeConfiguration(world, worker, drifted, { staged: false });
    await managed.apply('repair', { ...repair, repair: { nodes: [{ name: 'w1' }] } });
    await managed.until('repair', { phase: 'Completed', message: 'every node matches the bundle' });
    // Compare parsed YAML instead of text, because some random IDs are written back in quotes.
    expect(documentsOf(worker.config)).toEqual(documentsOf(workerConfig));
    expect(await readEvidence(managed.store, 'repair')).toMatchObject({
      replaced: [],
      checks: [{ check: 'Repair of w1', message: 'restored cluster-identity' }],
    });

    await managed.apply('rotate');
    await managed.acknowledge('rotate');
    await managed.until('rotate', { phase: 'Completed' });
    storeConfiguration(world, plane, planeConfig, { staged: false });
    // Wait for the reverted config to take effect, which happens a moment after the node stores it.
    await setTimeout(3_000);
    await managed.apply('untrusted', repair);
    await managed.until('untrusted', { stage: 'Accepting', reason: 'MachineUntrusted' });
    await managed.operations.delete('untrusted');
    await managed.untilGone('untrusted');
    expect(plane.config).toBe(planeConfig);
  }, 600_000);
});
