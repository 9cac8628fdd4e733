import { afterAll, beforeAll, expect, it } from 'vitest';
import { folderOf } from '../support/folder.ts';
import { describeReal } from '../support/real.ts';
import { RIG_TOOLS } from '../talos/parts.ts';
import { waitFor } from '../talos/wait.ts';
import { NINE_SECRETS } from './leak-check.ts';
import { type VmCluster, vmCluster } from './vm-cluster.ts';

describeReal('Ichor on a VM with Talos in metal mode', { tools: RIG_TOOLS, root: true, linux: true }, () => {
  const stack = new AsyncDisposableStack();
  let vm: VmCluster;

  const activeConfig = () => vm.talosctl('get machineconfig v1alpha1 -o jsonpath={.spec}');

  beforeAll(async () => {
    vm = await vmCluster(stack);
  }, 3_600_000);

  afterAll(() => stack.disposeAsync());

  it('rotates the Talos CA and token, and both survive a reboot from disk', async () => {
    const leaked = await vm.currentBundle();
    await vm.ichor('cluster rotate --only talos,talos-token --yes --follow');
    const config = await activeConfig();

    await vm.talosctl('reboot --mode powercycle --wait=false');
    await vm.booting(waitFor('the second boot', 600_000, () => vm.cluster.machine('cp1').boots() === 2, 1_000));
    await vm.cluster.start();

    expect(await activeConfig()).toBe(config);
    expect(await vm.workingOf(leaked)).toEqual(NINE_SECRETS.filter((name) => !name.startsWith('talos')));
    expect(await vm.workingOf(await vm.currentBundle())).toEqual([...NINE_SECRETS]);
  }, 1_800_000);

  it('refuses to rotate while the node runs a config in try mode, which Talos then rolls back', async () => {
    const config = await activeConfig();
    await using files = await folderOf({ same: config, trial: `# trial\n${config}` });
    expect((await vm.cluster.talosctl(['read', '/system/state/config.yaml'])).stderr).toContain('NotFound');

    await vm.talosctl(`apply-config --mode try --timeout 60s -f ${files.path}/trial`);
    expect(await vm.ichor('cluster rotate --only talos --yes', 4)).toContain('cp1 may be running a trial config');

    expect(await activeConfig()).toContain('# trial');
    await waitFor('the rollback', 120_000, async () => (await activeConfig()) === config, 2_000);
    await vm.talosctl(`apply-config --mode no-reboot -f ${files.path}/same`);
  });

  it('plans no reboot while the time server does not answer', async () => {
    const plan = 'cluster rotate --only etcd --dry-run';
    expect(await vm.ichor(plan)).not.toContain('cannot start');
    const gateway = new URL(vm.cluster.endpoint).hostname;
    const config = await activeConfig();
    await using files = await folderOf({ silent: config.replace(`- ${gateway}\n`, '- 127.0.0.1\n') });

    await vm.talosctl(`apply-config --mode no-reboot -f ${files.path}/silent`);

    expect(await vm.ichor(plan, 4)).toContain('cp1 cannot reach any time server');
  });
});
