import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { HANDOFF_ANNOTATION, handoffToken } from '../../api/v1alpha1/index.ts';
import { folderOf } from '../support/folder.ts';
import { describeReal } from '../support/real.ts';
import { output } from '../support/run.ts';
import { succeeded } from '../talos/clients.ts';
import { RIG_TOOLS } from '../talos/parts.ts';
import { waitFor } from '../talos/wait.ts';
import { toolPath } from '../tools/tools.ts';
import { operatorDirectory } from './cluster-directory.ts';
import { installChart, NAMESPACE, runIchor, selfHostingCluster } from './self-hosted.ts';

const NEEDS = { tools: RIG_TOOLS, programs: ['helm', 'nft'], root: true, linux: true };
const OPERATION = {
  apiVersion: 'ichor.maesh.dev/v1alpha1',
  kind: 'TalosOperation',
  metadata: { name: 'cas' },
  spec: { clusterRef: { name: 'prod' }, type: 'rotation', rotation: { targets: ['talos', 'kubernetes'] } },
};

describeReal('a controller that rotates the admin CAs of its own 1+0 cluster', NEEDS, () => {
  it('stays at the hand-off until somebody has the new credentials', { timeout: 2_400_000 }, async () => {
    await using cluster = await selfHostingCluster({ controlPlanes: 1, workers: 0, name: 'prod' });
    await using home = await folderOf({});
    const kubeconfig = join(home.path, '.kube/config');
    await mkdir(join(home.path, '.kube'));
    await writeFile(kubeconfig, await readFile(cluster.kubeconfigFile), { mode: 0o600 });
    const kubectl = (line: string, input?: string): Promise<string> =>
      output(toolPath('kubectl'), ['--kubeconfig', kubeconfig, '-n', NAMESPACE, ...line.split(' ')], { input });
    const read = async () => JSON.parse(await kubectl('get talosoperation cas -o json'));
    const until = (reason: string) =>
      waitFor(reason, 900_000, async () => (await read()).status?.reason === reason, 2_000);
    await installChart(cluster, { replicas: 1 });
    {
      await using directory = await operatorDirectory(cluster);
      await runIchor(home.path, `cluster register prod -n ${NAMESPACE} --yes --dir ${directory.path}`);
    }
    await kubectl('apply -f -', JSON.stringify(OPERATION));
    await until('AwaitingCredentials');

    const token = handoffToken((await read()).status.caRotation);
    await kubectl(`annotate talosoperation cas ${HANDOFF_ANNOTATION}=${token}`);
    await sleep(60_000);

    const { metadata, status } = await read();
    expect(status).toMatchObject({ stage: 'AwaitingCredentials', reason: 'AwaitingCredentials' });
    expect(metadata.annotations ?? {}).not.toHaveProperty([HANDOFF_ANNOTATION]);
    expect(status.advice).not.toContain(HANDOFF_ANNOTATION);
    expect(await kubectl('get events')).toContain('removed the acknowledgement');
    succeeded('the old kubeconfig', await cluster.kubectl(['get', 'nodes']));
    succeeded('the old talosconfig', await cluster.talosctl(['version']));

    const [, printed] = /ichor (cluster credentials --acknowledge --merge.*)/.exec(status.advice);
    await runIchor(home.path, printed);

    // Only the merged kubeconfig can follow the rotation to its end.
    await until('Completed');
    expect((await cluster.kubectl(['get', 'nodes'])).code).not.toBe(0);
  });
});
