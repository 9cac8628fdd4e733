import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { describeReal } from '../support/real.ts';
import { succeeded } from '../talos/clients.ts';
import type { TalosCluster } from '../talos/cluster.ts';
import { RIG_TOOLS } from '../talos/parts.ts';
import {
  call,
  clusterForApplications,
  installPrometheusStack,
  publish,
  successesOf,
} from '../talos/real-applications.ts';
import { waitFor } from '../talos/wait.ts';
import { type OperatorDirectory, operatorDirectory } from './cluster-directory.ts';
import { expectCheckPasses, outcomesIn } from './status-check.ts';
import { terminalIn } from './terminal.ts';

const NEEDS = { tools: RIG_TOOLS, programs: ['micromamba'], root: true, linux: true };
const EVENTUALLY = { timeout: 180_000, interval: 2_000 };

/** A rotation that waited the hour for old tokens would exceed this. */
const ROTATION_MS = 1_200_000;

describeReal("a default rotation beside Prometheus's database in an emptyDir", NEEDS, () => {
  const stack = new AsyncDisposableStack();
  let cluster: TalosCluster;
  let directory: OperatorDirectory;
  let uid: string;

  async function readPod(): Promise<{ uid: string; restarts: Record<string, number> }> {
    const args = ['-n', 'apps', 'get', 'pod', 'prometheus-main-0', '-o=json'];
    const { metadata, status } = JSON.parse(succeeded('get the pod', await cluster.kubectl(args)));
    const containers = [...status.initContainerStatuses, ...status.containerStatuses];
    return {
      uid: metadata.uid,
      restarts: Object.fromEntries(containers.map((each) => [each.name, each.restartCount])),
    };
  }

  /** The stored results of its scrapes of the API server, each as a time and a value. */
  async function samples(): Promise<[number, string][]> {
    const query = new URLSearchParams({ query: 'up{job="apiserver"}[2h]' });
    const { data } = JSON.parse(await call(cluster, 'prometheus', `/api/v1/query?${query}`));
    return data.result[0]?.values ?? [];
  }

  beforeAll(async () => {
    cluster = stack.use(await clusterForApplications('emptydir'));
    directory = stack.use(await operatorDirectory(cluster));
    await installPrometheusStack(cluster);
    await waitFor('the first sample', 120_000, async () => (await samples()).length > 0, 2_000);
    ({ uid } = await readPod());
  }, 1_200_000);

  afterAll(() => stack.disposeAsync(), 300_000);

  describe.each([
    ['rotate-ca', 'after-ca'],
    ['rotate --only service-account', 'after-key'],
  ])('%s', (command, newPod) => {
    let earlierSamples: [number, string][];
    let earlier: Record<string, number>;

    beforeAll(async () => {
      earlierSamples = await samples();
      earlier = (await readPod()).restarts;
      await terminalIn(directory.path, stack).run(`cluster ${command} --yes --follow`);
      await directory.handBack();
    }, ROTATION_MS);

    it('keeps the earlier samples', async () => {
      expect(earlierSamples).not.toEqual([]);
      expect((await samples()).slice(0, earlierSamples.length)).toEqual(earlierSamples);
    });

    it('keeps the pod, and restarts each running container once', async () => {
      const { prometheus, second, sidecar } = earlier;
      expect(await readPod()).toEqual({
        uid,
        restarts: { 'init-config': 0, prometheus: prometheus + 1, second: second + 1, sidecar: sidecar + 1 },
      });
    });

    it('leaves Prometheus discovering a new pod', async () => {
      await publish(cluster, newPod);
      await expect
        .poll(() => call(cluster, 'prometheus', '/api/v1/targets'), EVENTUALLY)
        .toContain(`"__meta_kubernetes_pod_name":"${newPod}"`);
    });

    it.each(['second', 'sidecar'] as const)('leaves the container %s with API access', async (name) => {
      const soFar = await successesOf(cluster, name);
      await expect.poll(() => successesOf(cluster, name), EVENTUALLY).toBeGreaterThan(soFar);
    });

    it('passes the check, in which Prometheus works despite its init container', { timeout: 480_000 }, async () => {
      await expectCheckPasses(directory.path, ['--dir', directory.path]);
      expect(await outcomesIn(directory.path)).toContainEqual(
        expect.objectContaining({ owner: 'apps/StatefulSet/prometheus-main', outcome: 'Working' }),
      );
    });
  });
});
