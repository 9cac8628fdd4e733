import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { sayOnStderr } from '../support/clock-lines.ts';
import { folderOf } from '../support/folder.ts';
import { describeReal } from '../support/real.ts';
import { clusterWithAddOns, hasNodeMetrics, nodesWithMetrics, resolvesService } from '../talos/add-ons.ts';
import { succeeded } from '../talos/clients.ts';
import type { TalosCluster } from '../talos/cluster.ts';
import { RIG_TOOLS } from '../talos/parts.ts';
import { lockThreeControlPlanes } from '../talos/teardown.ts';
import { waitFor } from '../talos/wait.ts';
import { type OperatorDirectory, operatorDirectory } from './cluster-directory.ts';
import { expectHealthy } from './end-state.ts';
import { readAudit, startIchor, untilAudit } from './ichor-process.ts';
import { leak } from './leak.ts';

const NEEDS = { tools: RIG_TOOLS, root: true, linux: true };

describeReal('Ichor on a 3+1 cluster with a virtual IP, CoreDNS, metrics-server and STATE hidden', NEEDS, () => {
  const stack = new AsyncDisposableStack();
  let cluster: TalosCluster;
  let directory: OperatorDirectory;
  let staleConfig: string;

  const start = (line) => startIchor([...line.split(' '), '--dir', directory.path], { home: directory.path });
  const onCp2 = async (line) =>
    succeeded(line, await cluster.talosctl(line.split(' '), { node: cluster.machine('cp2').address }));
  const configOfCp2 = async () => `${(await onCp2('get machineconfig v1alpha1 -o jsonpath={.spec}')).trimEnd()}\n`;

  /**
   * Rotates all secrets, and interrupts Ichor at the end of Issuing until every node has metrics. That stage restarts
   * each kubelet, and can be over before metrics-server has scraped them all again.
   */
  async function rotate(kubeconfig) {
    const line = 'cluster rotate --all --yes --follow --restart-workloads --purge-history';
    const first = start(line);
    const endsIssuing = ({ stage, effect }) => stage === 'Issuing' && effect === 'enter-stage';
    await untilAudit(directory.path, first, 0, endsIssuing);
    first.kill9();
    expect(await first.ended, first.output()).toBe(137);
    await waitFor('node metrics with the Issuing configs', 120_000, () => hasNodeMetrics(cluster, kubeconfig), 2_000);

    const second = start(line);
    const code = await second.ended;
    sayOnStderr(first.output() + second.output());
    expect(code).toBe(0);
  }

  beforeAll(async () => {
    stack.use(await lockThreeControlPlanes('rotating with add-ons'));
    const options = { controlPlanes: 3, workers: 1, name: 'addons', virtualIp: true, hidesState: true };
    cluster = stack.use(await clusterWithAddOns(options));
    directory = stack.use(await operatorDirectory(cluster));
    staleConfig = await configOfCp2();
  });

  afterAll(() => stack.disposeAsync());

  it('keeps DNS working throughout a rotation of all secrets, and node metrics in every stage', async () => {
    const leaked = await leak(cluster);
    const kubeconfig = join(directory.path, 'kubeconfig');

    let isRotating = true;
    async function sample(read) {
      const samples = [];
      while (isRotating) {
        samples.push({ stage: readAudit(directory.path).at(-1)?.stage, value: await read() });
        await sleep(2_000);
      }
      return samples;
    }
    const [dns, metrics] = await Promise.all([
      sample(() => resolvesService(cluster)),
      sample(() => nodesWithMetrics(cluster, kubeconfig)),
      rotate(kubeconfig).finally(() => {
        isRotating = false;
      }),
    ]);

    const counts = Object.entries(Object.groupBy(metrics, ({ stage }) => stage)).map(
      ([stage, samples]) => `${stage}: ${samples.map(({ value }) => value).join('')}`,
    );
    sayOnStderr(`${dns.length} DNS queries; nodes in each kubectl top:\n${counts.join('\n')}`);
    await directory.handBack();
    expect(dns.filter(({ value }) => !value)).toEqual([]);
    // The virtual IP points to one API server, so some requests fail while that one restarts. `rotate` checks Issuing.
    expect(metrics.filter(({ value }) => value === 4).map(({ stage }) => stage)).toEqual(
      expect.arrayContaining(['Accepting', 'Rewriting', 'Dropping', 'Finalizing']),
    );
    await waitFor('node metrics', 60_000, () => hasNodeMetrics(cluster), 2_000);
    await expectHealthy(cluster);
    await leaked.expectWorthless();
  }, 3_600_000);

  it('repairs a control plane after its pre-rotation config is applied again', async () => {
    const rotated = await configOfCp2();
    await using files = await folderOf({ staleConfig });
    const readyz = ['--server', `https://${cluster.machine('cp2').address}:6443`, 'get', '--raw', '/readyz'];
    const isReady = async () => (await cluster.kubectl(readyz)).stdout === 'ok';
    expect(await isReady()).toBe(true);
    await onCp2(`apply-config --mode no-reboot -f ${files.path}/staleConfig`);
    await waitFor('the old config to break the API server', 300_000, async () => !(await isReady()), 1_000);

    const ichor = start('config apply --yes --trust-retired-ca');

    expect(await ichor.ended, ichor.output()).toBe(0);
    expect(ichor.output()).toMatch(/cp2, service-account: [\s\S]*cp2, etcd-encryption: /);
    expect(await configOfCp2()).toBe(rotated);
    await expectHealthy(cluster);
  }, 1_500_000);
});
