import { expect, it } from 'vitest';
import { describeReal } from '../support/real.ts';
import type { TalosCluster } from '../talos/cluster.ts';
import { RIG_TOOLS } from '../talos/parts.ts';
import {
  applicationImages,
  call,
  clusterForApplications,
  installDeployments,
  publish,
} from '../talos/real-applications.ts';
import { lockThreeControlPlanes } from '../talos/teardown.ts';
import { operatorDirectory } from './cluster-directory.ts';
import { rotateWithController } from './controller-rotation.ts';
import { NAMESPACE, selfHostingCluster } from './self-hosted.ts';
import { expectCheckPasses } from './status-check.ts';
import { terminalIn } from './terminal.ts';

const NEEDS = { tools: RIG_TOOLS, programs: ['micromamba', 'helm', 'nft'], root: true, linux: true };
const EVENTUALLY = { timeout: 180_000, interval: 2_000 };

/** Traefik and Prometheus learn of a new pod only through the Kubernetes API. */
async function expectWorking(cluster: TalosCluster): Promise<void> {
  await publish(cluster, 'after');
  await expect.poll(() => call(cluster, 'traefik', '/after'), EVENTUALLY).toBe('after\n');
  await expect
    .poll(() => call(cluster, 'prometheus', '/api/v1/targets'), EVENTUALLY)
    .toContain('"__meta_kubernetes_pod_name":"after"');
}

describeReal('a rotation that names no restart policy', NEEDS, () => {
  it('leaves the applications working after rotate-ca', { timeout: 1_800_000 }, async () => {
    await using stack = new AsyncDisposableStack();
    const cluster = stack.use(await clusterForApplications('apps'));
    const directory = stack.use(await operatorDirectory(cluster));
    await installDeployments(cluster);

    await terminalIn(directory.path, stack).run('cluster rotate-ca --yes --follow');

    await directory.handBack();
    await expectWorking(cluster);
    await expectCheckPasses(directory.path, ['--dir', directory.path]);
  });

  // The rotation fails once its status stands still for seven minutes, as it would in the hour's wait for tokens.
  it.each([
    ['ca-rotation.yaml', 1],
    ['rotate-all.yaml', 3],
  ])(
    'leaves them working after the controller in the cluster has run %s (control planes: %i)',
    { timeout: 2_400_000 },
    async (example, controlPlanes) => {
      const images = await applicationImages();
      using _turn = controlPlanes === 3 ? await lockThreeControlPlanes('rotating with no restart policy') : undefined;
      await using cluster = await selfHostingCluster({ name: 'prod', controlPlanes, workers: 1, images });
      await installDeployments(cluster);

      await rotateWithController(cluster, { example, everyMs: 1_000 });

      await expectWorking(cluster);
      await using home = await operatorDirectory(cluster);
      await expectCheckPasses(home.path, ['prod', '--kubeconfig', cluster.kubeconfigFile, '-n', NAMESPACE]);
    },
  );
});
