import { join } from 'node:path';
import { expect, it, onTestFailed } from 'vitest';
import { aFolder } from '../../builders/cli.ts';
import { eventually, startManagedLab } from '../../real/controller/managed-lab.ts';
import { MANAGEMENT_TOOLS, startManagementCluster } from '../../real/controller/management.ts';
import { startReplica } from '../../real/controller/replica.ts';
import { describeReal } from '../../support/real.ts';
import { runIchor } from '../../support/real-cli.ts';

const REPLICA = ['--settle', '1s', '--resync', '5s'];

describeReal("the controller's Secrets, lost past the point of no return", { tools: MANAGEMENT_TOOLS }, () => {
  it('are rebuilt by importing the cluster, rotating it and registering it again', { timeout: 900_000 }, async () => {
    await using server = await startManagementCluster();
    await using managed = await startManagedLab(server, { controlPlanes: 1, workers: 0 });
    using home = aFolder();
    const user = { directory: home.path, home: home.path, env: { KUBECONFIG: server.kubeconfig } };
    const ichor = (line) => runIchor(line, user).then(({ stdout, stderr }) => stdout + stderr);
    {
      await using _first = await startReplica(server.kubeconfig, REPLICA);
      const rotation = { targets: ['kubernetes', 'etcd-encryption', 'bootstrap-token'] };
      await managed.apply('rotate', { type: 'rotation', caRotation: undefined, rotation });
      await managed.acknowledge('rotate');
      await managed.until('rotate', { stage: 'Dropping' });
    }
    for (const { metadata } of await managed.secrets.list()) {
      await managed.secrets.patch(metadata.name, { metadata: { finalizers: null } });
      await managed.secrets.delete(metadata.name);
    }
    await using replica = await startReplica(server.kubeconfig, REPLICA);
    onTestFailed(() => console.log(replica.log().slice(-6_000)));

    const imported = await ichor(
      `cluster import --dir prod --talosconfig ${join(managed.lab.directory, 'talosconfig')}`,
    );
    await eventually(() => expect(managed.lab.status().machines[0].apiServer).toBe('ready'));
    await ichor(`${/^ {2}ichor (.*)$/m.exec(imported)[1]} --yes --follow --settle 1s`);
    await ichor(`cluster register lab --dir prod -n ${managed.store.namespace} --yes`);
    await managed.operations.delete('rotate');

    await managed.untilGone('rotate');
    await managed.untilCondition('Drifted', 'InSync');
    await managed.untilCondition('Ready', 'Healthy');
  });
});
