import { readFile } from 'node:fs/promises';
import { expect, it, onTestFailed } from 'vitest';
import { parse } from 'yaml';
import { TARGETS } from '../../../api/v1alpha1/index.ts';
import { eventually, startManagedLab } from '../../real/controller/managed-lab.ts';
import { MANAGEMENT_TOOLS, startManagementCluster } from '../../real/controller/management.ts';
import { startReplica } from '../../real/controller/replica.ts';
import { describeReal } from '../../support/real.ts';

describeReal('an operation of the type rotation', { tools: MANAGEMENT_TOOLS }, () => {
  it('replaces one join secret or all nine secrets, and the new secrets survive a revert of the bundle Secret', async () => {
    await using server = await startManagementCluster();
    await using replica = await startReplica(server.kubeconfig, ['--settle', '1s', '--resync', '10s']);
    onTestFailed(() => console.log(replica.log()));
    const example = parse(await readFile('docs/examples/leak-response.yaml', 'utf8')).spec;

    async function rotate(rotation: object, targets: readonly string[]): Promise<void> {
      await using lab = await startManagedLab(server, { controlPlanes: 1, workers: 0 });
      const inGit = (await lab.secrets.get('lab-bundle'))?.data;
      await lab.apply('rotate', { type: example.type, caRotation: undefined, rotation });
      if (targets.includes('talos')) await lab.acknowledge('rotate');
      await lab.until('rotate', { phase: 'Completed' });
      await lab.untilCondition('Ready', 'Healthy');
      await lab.secrets.patch('lab-bundle', { data: inGit });
      await lab.untilCondition('BundleSecretStale', 'SecretReverted');
      await lab.untilCondition('Drifted', 'InSync');
      await lab.untilCondition('BundleBackupStale', 'BundleChanged');
      await eventually(async () => {
        const counts = new RegExp(
          `_seconds_count\\{cluster_namespace="${lab.store.namespace}".*target="(.*)"\\} 1`,
          'g',
        );
        const metrics = await (await replica.get('/metrics')).text();
        expect([...metrics.matchAll(counts)].map(([, target]) => target)).toEqual(targets);
      });
    }

    await Promise.all([rotate({ targets: ['talos-token'] }, ['talos-token']), rotate(example.rotation, TARGETS)]);
  });
});
