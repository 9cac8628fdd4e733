import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { describeReal } from '../support/real.ts';
import { succeeded } from '../talos/clients.ts';
import { type TalosCluster, talosCluster } from '../talos/cluster.ts';
import { RIG_TOOLS } from '../talos/parts.ts';
import { waitFor } from '../talos/wait.ts';
import { createSecrets } from '../talos/workloads.ts';
import { type OperatorDirectory, operatorDirectory } from './cluster-directory.ts';
import { expectHealthy, reportsItsBoot } from './end-state.ts';
import { startIchor } from './ichor-process.ts';
import { NINE_SECRETS, tryLeakedSecrets, workingSecrets } from './leak-check.ts';
import { publishedCas, readSecrets, recoverFromBackup } from './restore-steps.ts';

describeReal('restoring a backup from before a leak', { tools: RIG_TOOLS, root: true, linux: true }, () => {
  const stack = new AsyncDisposableStack();
  let cluster: TalosCluster;
  let directory: OperatorDirectory;
  let backup: string;
  let before: { bundle: string; cas: string[]; secrets: Record<string, unknown> };
  let rotated: string;
  let summary: string;

  const bundle = () => readFile(join(directory.path, 'secrets.yaml'), 'utf8');
  const stillWorking = async () => workingSecrets(await tryLeakedSecrets(cluster, before.bundle));
  const stillPublished = async () => (await publishedCas(cluster)).filter((ca) => before.cas.includes(ca));

  const kubectl = async (line) => succeeded(`kubectl ${line}`, await cluster.kubectl(line.split(' ')));
  const onWorker = async (line) =>
    succeeded(`talosctl ${line}`, await cluster.talosctl(line.split(' '), { node: cluster.workers[0].address }));
  const startPod = (name) => kubectl(`run ${name} --image ichor/web:1 --overrides {"spec":{"nodeName":"w1"}}`);
  const runs = async (pod) => new RegExp(`default/${pod}:.*CONTAINER_RUNNING`).test(await onWorker('containers -k'));

  async function ichor(line, code = 0) {
    const started = startIchor([...line.split(' '), '--dir', directory.path], { home: directory.path, echo: true });
    stack.defer(() => started.kill9());
    expect(await started.ended, started.output()).toBe(code);
    return started.output();
  }

  beforeAll(async () => {
    cluster = stack.use(await talosCluster({ controlPlanes: 1, workers: 1, name: 'restore10' }));
    directory = stack.use(await operatorDirectory(cluster));
    await createSecrets(cluster, 50);
    before = { bundle: await bundle(), cas: await publishedCas(cluster), secrets: await readSecrets(cluster) };
    expect(await stillWorking()).toEqual([...NINE_SECRETS]);
    backup = /"name": "([^"]+)"/.exec(await ichor('etcd backup now -o json'))[1];
    await cluster.workers[0].powerOff();
    await cluster.workers[0].powerOn();
    await waitFor('w1 to report its new boot', 300_000, () => reportsItsBoot(cluster, 'w1'), 2_000);
    await cluster.healthy();
    summary = await ichor('cluster rotate --all --compromised --yes --follow --settle 2s');
    await directory.handBack();
    rotated = await bundle();
    await startPod('after-backup');
    await waitFor('the pod to start', 120_000, () => runs('after-backup'), 2_000);
  }, 1_800_000);

  afterAll(() => stack.disposeAsync());

  it('follows a leak response that does not report renewed kubelet certificates as new access', () => {
    expect(summary).toContain('The access list did not change during the rotation.');
  });

  it('revives leaked secrets, which `ichor cluster status` reports', { timeout: 1_200_000 }, async () => {
    await recoverFromBackup(cluster, ichor, backup);
    await startPod('after-restore');

    const status = await ichor('cluster status --check', 11);

    expect(await stillWorking()).toEqual(['etcd-encryption', 'bootstrap-token']);
    expect(await stillPublished()).toEqual(before.cas);
    expect(status).toMatch(
      /the leaked etcd-encryption[\s\S]*bootstrap-token: an old token[\s\S]*still trusts the old CA/,
    );
  });

  it('leaves a worker that kept running with its view from before', { timeout: 300_000 }, async () => {
    const renewal = () => kubectl('-n kube-node-lease get lease w1 -o jsonpath={.spec.renewTime}');
    const renewals = new Set();
    // Eight renewals take longer than the longest backoff of a watch, so the kubelet has reconnected by then.
    await waitFor('w1 to renew its Lease', 180_000, async () => renewals.add(await renewal()).size > 8, 2_000);

    expect(await kubectl('get pods -o name')).not.toContain('after-backup');
    expect([await runs('after-backup'), await runs('after-restore')]).toEqual([true, false]);
    expect(await ichor('cluster status --check', 11)).toContain('w1, kubelet: still has its view');
  });

  it('leaves no leaked secret working after `ichor config apply`', { timeout: 1_200_000 }, async () => {
    await ichor('config apply --yes');

    await expectHealthy(cluster);
    expect(await stillWorking()).toEqual([]);
    expect(await stillPublished()).toEqual([]);
    expect(await ichor('cluster status --check')).toContain('no drift');
  });

  it('ends with a worker that runs the pods that the API has', { timeout: 300_000 }, async () => {
    const isCurrent = async () => (await runs('after-restore')) && !(await runs('after-backup'));
    await waitFor('w1 to follow the API', 120_000, isCurrent, 2_000);

    expect(await reportsItsBoot(cluster, 'w1')).toBe(true);
  });

  it('recovers every Secret, and leaves the rotated bundle unchanged', async () => {
    expect(Object.keys(before.secrets).length).toBeGreaterThanOrEqual(50);
    expect(await readSecrets(cluster)).toEqual(before.secrets);
    expect(await bundle()).toBe(rotated);
  });
});
