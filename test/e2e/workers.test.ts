import { afterAll, beforeAll, expect, it } from 'vitest';
import { folderOf } from '../support/folder.ts';
import { describeReal } from '../support/real.ts';
import { succeeded } from '../talos/clients.ts';
import { type TalosCluster, talosCluster } from '../talos/cluster.ts';
import { regenerateConfiguration } from '../talos/configuration.ts';
import { KUBE_PROXY_PATCH } from '../talos/kube-proxy.ts';
import { RIG_TOOLS } from '../talos/parts.ts';
import { waitFor } from '../talos/wait.ts';
import { type OperatorDirectory, operatorDirectory } from './cluster-directory.ts';
import { expectHealthy, expectOldRefused, reportsItsBoot, takeBefore } from './end-state.ts';
import { readAudit, startIchor, untilAudit } from './ichor-process.ts';

describeReal('Ichor with an unavailable worker (STATE hidden)', { tools: RIG_TOOLS, root: true, linux: true }, () => {
  let cluster: TalosCluster;
  let directory: OperatorDirectory;

  beforeAll(async () => {
    const patches = { controlPlane: [KUBE_PROXY_PATCH] };
    cluster = await talosCluster({ controlPlanes: 1, workers: 1, name: 'workers', hidesState: true, patches });
    directory = await operatorDirectory(cluster);
  });

  afterAll(async () => {
    await directory?.[Symbol.asyncDispose]();
    await cluster?.[Symbol.asyncDispose]();
  });

  const start = (line: string) => startIchor([...line.split(' '), '--dir', directory.path], { home: directory.path });
  const onWorker = (line: string) => cluster.talosctl(line.split(' '), { node: cluster.machine('w1').address });
  const workerConfig = async () => succeeded('get', await onWorker('get machineconfig v1alpha1 -o jsonpath={.spec}'));

  /** Runs Ichor to its end and returns what it printed. */
  async function ichor(line: string, code = 0): Promise<string> {
    const process = start(line);
    expect(await process.ended, process.output().slice(-3_000)).toBe(code);
    await directory.handBack();
    return process.output();
  }

  /** Rotates the Talos CA, and brings the worker up once the control plane accepts the new one. */
  async function rotateWhile(options: string, arrive: () => Promise<void>): Promise<void> {
    const before = await takeBefore(cluster);
    const line = `cluster rotate-ca --ca talos --yes --follow${options}`;
    const seen = readAudit(directory.path).length;
    const first = start(line);
    await untilAudit(
      directory.path,
      first,
      seen,
      ({ effect, phase }) => effect === 'apply-config' && phase === 'after',
    );
    first.child.kill('SIGINT');
    await first.ended;
    await arrive();
    await cluster.healthy();

    expect(await ichor(line)).not.toContain('was left out');
    expect(
      readAudit(directory.path)
        .slice(seen)
        .filter(({ machine }) => machine === 'w1'),
    ).not.toEqual([]);
    await expectHealthy(cluster);
    await expectOldRefused(cluster, before, ['talos']);
  }

  it('refuses to rotate while the worker runs a config in try mode', async () => {
    await cluster.machine('w1').powerOff();
    await cluster.machine('w1').powerOn();
    await waitFor('w1 to report its new boot', 300_000, () => reportsItsBoot(cluster, 'w1'), 2_000);
    await cluster.healthy();
    const config = await workerConfig();
    await using files = await folderOf({ same: config, trial: `# trial\n${config}` });
    expect((await onWorker('read /system/state/config.yaml')).stderr).toContain('NotFound');
    await ichor('cluster rotate-ca --ca talos --dry-run');

    succeeded('try', await onWorker(`apply-config --mode try --timeout 30s -f ${files.path}/trial`));
    expect(await ichor('cluster rotate-ca --ca talos --yes', 4)).toContain('w1 may be running a trial config');

    await waitFor('the rollback', 60_000, async () => (await workerConfig()) === config);
    succeeded('apply', await onWorker(`apply-config --mode no-reboot -f ${files.path}/same`));
    await ichor('cluster rotate-ca --ca talos --dry-run');
  });

  it('skips the worker with --exclude-node, and prints steps that bring the worker back', async () => {
    const before = await takeBefore(cluster);
    const worker = cluster.machine('w1');
    await worker.powerOff();
    const line = 'cluster rotate-ca --yes --follow --settle 5s';
    expect(await ichor(line, 4)).toContain('--exclude-node');

    expect(await ichor(`${line} --exclude-node w1`)).toContain('w1 was left out');
    expect(await ichor('cluster status')).toMatch(/w1 was left out.* at its console/);

    await worker.replace(await regenerateConfiguration(cluster.directory, [], 'worker'));
    await waitFor('the Talos API of w1', 120_000, async () => (await onWorker('version')).code === 0);
    await expectHealthy(cluster);
    await expectOldRefused(cluster, before, ['talos', 'kubernetes']);
    expect(await ichor('cluster status')).not.toContain('left out');
  }, 1_200_000);

  it('updates a worker that joins during the rotation', async () => {
    const config = await regenerateConfiguration(cluster.directory, [], 'worker');
    await cluster.machine('w1').powerOff();
    succeeded('delete the Node', await cluster.kubectl(['delete', 'node', 'w1']));

    await rotateWhile('', () => cluster.machine('w1').replace(config));
  });

  it('updates an excluded worker that returns during the rotation', async () => {
    await cluster.machine('w1').powerOff();

    await rotateWhile(' --exclude-node w1', () => cluster.machine('w1').powerOn());
  });
});
