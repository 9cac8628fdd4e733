import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it, onTestFailed } from 'vitest';
import { TARGETS } from '../../../api/v1alpha1/index.ts';
import { differingTargets } from '../../../pkg/bundle/index.ts';
import { aFolder } from '../../builders/cli.ts';
import { aNewBundle, bundleText } from '../../builders/own-bundle.ts';
import { eventually, startManagedLab } from '../../real/controller/managed-lab.ts';
import { MANAGEMENT_TOOLS, startManagementCluster } from '../../real/controller/management.ts';
import { startReplica } from '../../real/controller/replica.ts';
import { describeReal } from '../../support/real.ts';
import { runIchor } from '../../support/real-cli.ts';

const dataOf = (bundle) => ({ data: { 'secrets.yaml': Buffer.from(bundleText(bundle)).toString('base64') } });

describeReal('a rotation to a bundle in a Secret', { tools: MANAGEMENT_TOOLS }, () => {
  it('starts from the CLI or a manifest, and completes even if the Secret is later changed or deleted', async () => {
    await using server = await startManagementCluster();
    await using replica = await startReplica(server.kubeconfig, ['--settle', '1s', '--resync', '10s']);
    onTestFailed(() => console.log(replica.log()));
    await using lab = await startManagedLab(server, { controlPlanes: 1, workers: 0 });
    using home = aFolder();
    const user = { directory: home.path, home: home.path, env: { KUBECONFIG: server.kubeconfig } };
    const ichor = async (line) => (await runIchor(`${line} -n ${lab.store.namespace} --cluster lab`, user)).stdout;
    const next = await aNewBundle();
    await lab.secrets.create('first', dataOf(next));

    expect(await ichor('cluster rotate --to secret/first --only talos-token --yes --follow')).toContain(
      'matches neither its old bundle nor Secret first',
    );

    const rotation = { to: { secretRef: { name: 'next' } } };
    await lab.apply('rest', { type: 'rotation', caRotation: undefined, rotation });
    await lab.until('rest', { phase: 'Pending', reason: 'SourceRefused' });
    await expect(
      lab.operations.patch('rest', { spec: { rotation: { to: { secretRef: { name: 'first' } } } } }),
    ).rejects.toThrow('is immutable');
    await lab.secrets.create('next', dataOf(next));
    const { status } = await lab.until('rest', { phase: 'InProgress' });
    expect(status.source.targets).toEqual(TARGETS.filter((target) => target !== 'talos-token'));
    await lab.secrets.patch('next', dataOf(await aNewBundle()));
    await lab.acknowledge('rest');
    await lab.secrets.delete('next');
    await lab.until('rest', { phase: 'Completed' });

    expect(differingTargets((await lab.store.readState()).bundle, next)).toEqual([]);
    await lab.untilCondition('Drifted', 'InSync');
    await eventually(async () => expect((await lab.store.listDocuments()).join()).not.toMatch(/source-|partial/));

    await ichor(`cluster credentials --credentials-dir ${home.path}`);
    expect(await readFile(join(home.path, 'talosconfig'), 'utf8')).toContain('crt:');
    await eventually(async () => {
      const metrics = await (await replica.get('/metrics')).text();
      const samples = [...metrics.matchAll(/admin_credential_expiry_timestamp_seconds\{.*credential="(\w+)"\} (\d+)/g)];
      const days = samples.map(([, file, time]) => [file, Math.round((time - Date.now() / 1_000) / 86_400)]);
      expect(Object.fromEntries(days)).toEqual({ talosconfig: 365, kubeconfig: 365 });
    });
  });
});
