import { readFile } from 'node:fs/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { sayOnStderr } from '../support/clock-lines.ts';
import { folderOf } from '../support/folder.ts';
import { describeReal } from '../support/real.ts';
import { succeeded } from '../talos/clients.ts';
import { type TalosCluster, talosCluster } from '../talos/cluster.ts';
import { RIG_TOOLS } from '../talos/parts.ts';
import { lockThreeControlPlanes } from '../talos/teardown.ts';
import { waitFor } from '../talos/wait.ts';
import { type OperatorDirectory, operatorDirectory } from './cluster-directory.ts';
import { startIchor } from './ichor-process.ts';
import { NINE_SECRETS, tryLeakedSecrets, workingSecrets } from './leak-check.ts';

describeReal('Ichor on a VM with Talos in metal mode', { tools: RIG_TOOLS, root: true, linux: true }, () => {
  const stack = new AsyncDisposableStack();
  let cluster: TalosCluster;
  let directory: OperatorDirectory;

  const talosctl = async (line) => succeeded(line, await cluster.talosctl(line.split(' ')));
  const activeConfig = () => talosctl('get machineconfig v1alpha1 -o jsonpath={.spec}');
  const workingOf = async (bundle) => workingSecrets(await tryLeakedSecrets(cluster, bundle));
  const currentBundle = () => readFile(cluster.secretsFile, 'utf8');

  /** Runs Ichor to its end and returns what it printed. */
  async function ichor(line, code = 0) {
    const process = startIchor([...line.split(' '), '--dir', directory.path], { home: directory.path });
    const ended = await process.ended;
    sayOnStderr(`ichor ${line}\n${process.output()}`);
    expect(ended).toBe(code);
    await directory.handBack();
    return process.output();
  }

  beforeAll(async () => {
    // Take the lock for CPU-heavy suites: like three control planes, an emulated VM needs both processors.
    stack.use(await lockThreeControlPlanes('rotating in a VM'));
    cluster = stack.use(await talosCluster({ controlPlanes: 1, workers: 0, name: 'vm', vm: true }));
    directory = stack.use(await operatorDirectory(cluster));
    expect(await talosctl('get platformmetadata -o jsonpath={.spec.platform}')).toContain('metal');
  }, 3_600_000);

  afterAll(() => stack.disposeAsync());

  it('rotates the Talos CA and token, and both survive a reboot from disk', async () => {
    const leaked = await currentBundle();
    await ichor('cluster rotate --only talos,talos-token --yes --follow');
    const config = await activeConfig();

    await talosctl('reboot --mode powercycle --wait=false');
    await waitFor('the second boot', 600_000, () => cluster.machine('cp1').boots() === 2, 1_000);
    await cluster.start();

    expect(await activeConfig()).toBe(config);
    expect(await workingOf(leaked)).toEqual(NINE_SECRETS.filter((name) => !name.startsWith('talos')));
    expect(await workingOf(await currentBundle())).toEqual([...NINE_SECRETS]);
  }, 1_800_000);

  it('refuses to rotate while the node runs a config in try mode, which Talos then rolls back', async () => {
    const config = await activeConfig();
    await using files = await folderOf({ same: config, trial: `# trial\n${config}` });
    expect((await cluster.talosctl(['read', '/system/state/config.yaml'])).stderr).toContain('NotFound');

    await talosctl(`apply-config --mode try --timeout 60s -f ${files.path}/trial`);
    expect(await ichor('cluster rotate --only talos --yes', 4)).toContain('cp1 may be running a trial config');

    expect(await activeConfig()).toContain('# trial');
    await waitFor('the rollback', 120_000, async () => (await activeConfig()) === config, 2_000);
    await talosctl(`apply-config --mode no-reboot -f ${files.path}/same`);
  });

  it('plans no reboot while the time server does not answer', async () => {
    const plan = 'cluster rotate --only etcd --dry-run';
    expect(await ichor(plan)).not.toContain('cannot start');
    const gateway = new URL(cluster.endpoint).hostname;
    const config = await activeConfig();
    await using files = await folderOf({ silent: config.replace(`- ${gateway}\n`, '- 127.0.0.1\n') });

    await talosctl(`apply-config --mode no-reboot -f ${files.path}/silent`);

    expect(await ichor(plan)).toContain('cp1 cannot reach any time server');
  });
});
