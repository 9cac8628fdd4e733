import { afterAll, beforeAll, expect, it } from 'vitest';
import { describeReal } from '../support/real.ts';
import { RIG_TOOLS } from '../talos/parts.ts';
import { NINE_SECRETS } from './leak-check.ts';
import { type VmCluster, vmCluster } from './vm-cluster.ts';

const CAS = ['talos', 'kubernetes', 'etcd', 'kubernetes-aggregator'];

describeReal('the four CAs of a VM with Talos in metal mode', { tools: RIG_TOOLS, root: true, linux: true }, () => {
  const stack = new AsyncDisposableStack();
  let vm: VmCluster;

  beforeAll(async () => {
    vm = await vmCluster(stack);
  }, 3_600_000);

  afterAll(() => stack.disposeAsync());

  it('are rotated unaided with two reboots, after which the old ones are refused', async () => {
    const old = await vm.currentBundle();
    expect(await vm.workingOf(old)).toEqual([...NINE_SECRETS]);
    const boots = vm.cluster.machine('cp1').boots();

    await vm.ichor('cluster rotate-ca --all --yes --follow');

    expect(await vm.workingOf(old)).toEqual(NINE_SECRETS.filter((name) => !CAS.includes(name)));
    expect(await vm.workingOf(await vm.currentBundle())).toEqual([...NINE_SECRETS]);
    expect(vm.cluster.machine('cp1').boots() - boots).toBe(2);
    await vm.ichor('cluster status --check');
  }, 3_300_000);
});
