import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it, onTestFailed } from 'vitest';
import { eventually, startManagedLab } from '../../real/controller/managed-lab.ts';
import { MANAGEMENT_TOOLS, startManagementCluster } from '../../real/controller/management.ts';
import { startReplica } from '../../real/controller/replica.ts';
import { describeReal } from '../../support/real.ts';
import { runIchor } from '../../support/real-cli.ts';

describeReal('an operation of the controller that loses a control plane', { tools: MANAGEMENT_TOOLS }, () => {
  it('retires the node, and completes with a replacement under a new name', { timeout: 900_000 }, async () => {
    await using server = await startManagementCluster();
    await using replica = await startReplica(server.kubeconfig, ['--settle', '1s', '--resync', '10s']);
    onTestFailed(() => console.log(replica.log().slice(-6_000)));
    await using managed = await startManagedLab(server, { controlPlanes: 3, workers: 0 });
    const { lab, store } = managed;
    const directory = join(lab.directory, 'lab');
    const user = { directory, home: directory, env: { KUBECONFIG: server.kubeconfig } };
    const ichor = (line) => runIchor(`${line} --namespace ${store.namespace}`, user);
    await managed.apply('rotate', {
      type: 'rotation',
      caRotation: undefined,
      rotation: { targets: ['etcd', 'etcd-encryption'] },
      keyRotation: { awaitApproval: true },
    });
    await managed.until('rotate', { reason: 'WaitingApproval' });

    lab.break('power-loss', 'cp3');
    await eventually(() => expect(lab.status().machines.at(-1).node).toBe('Unknown'));
    await ichor('operation retire-node rotate --node cp3 --replace --yes');
    await managed.until('rotate', { reason: 'AwaitingReplacement' });
    await ichor('operation join-config rotate --from cp3.yaml --to join.yaml');
    const config = await readFile(join(directory, 'join.yaml'), 'utf8');
    await lab.changeNodes({ do: 'replace', machine: 'cp3', name: 'cp4', config });
    await managed.operations.patch('rotate', { spec: { keyRotation: { awaitApproval: false } } });

    await managed.until('rotate', { stage: 'Dropping' });
    const { status } = await managed.until('rotate', { phase: 'Completed' });
    expect(status.caRotation.retiredNodes).toMatchObject([{ name: 'cp3', remaining: 2 }]);
    expect(lab.world.etcd.members.map(({ name }) => name)).toEqual(['cp1', 'cp2', 'cp4']);
    await managed.untilCondition('Drifted', 'InSync');
  });
});
