import { expect, it } from 'vitest';
import type { CaTarget } from '../../api/v1alpha1/index.ts';
import { describeReal } from '../support/real.ts';
import { type TalosCluster, talosCluster } from '../talos/cluster.ts';
import { type FirewallRules, firewall } from '../talos/firewall.ts';
import { operatorDirectory } from './cluster-directory.ts';
import { expectHealthy, expectOldRefused, takeBefore } from './end-state.ts';
import { startIchor } from './ichor-process.ts';

const NEEDS = { tools: ['machined', 'talosctl', 'kubectl', 'etcdctl'], root: true, linux: true };

/** Rotates behind the firewall, then removes it and checks directly what Ichor could only verify indirectly. */
async function rotate(cluster: TalosCluster, targets: readonly CaTarget[], rules: FirewallRules = {}): Promise<string> {
  await using directory = await operatorDirectory(cluster);
  const before = await takeBefore(cluster);
  const wall = await firewall(cluster, rules);
  const flags = ['--dir', directory.path, '--ca', targets.join(), '--yes', '--follow'];
  const ichor = startIchor(['cluster', 'rotate-ca', ...flags], { home: directory.path });
  expect(await ichor.ended, ichor.output()).toBe(0);
  await wall[Symbol.asyncDispose]();
  await directory.handBack();
  await expectHealthy(cluster);
  await expectOldRefused(cluster, before, targets);
  return ichor.output().replace(/\s+/g, ' ');
}

describeReal('a rotation behind a firewall', NEEDS, () => {
  it('reaches the worker through the control plane', async () => {
    await using cluster = await talosCluster({ controlPlanes: 1, workers: 1, name: 'wall11' });

    const output = await rotate(cluster, ['talos']);

    expect(output).toContain('verified indirectly, from what the nodes report: apid of w1, trustd of cp1');
  }, 900_000);

  it('reboots each control plane twice when only one of them is reachable', async () => {
    await using cluster = await talosCluster({ controlPlanes: 3, workers: 0, name: 'wall30' });

    const output = await rotate(cluster, ['talos', 'etcd'], { cp2: 'all', cp3: 'all' });

    expect(output).toContain('No direct route to kube-apiserver on cp2, cp3');
    expect(cluster.machines.map((machine) => machine.boots())).toEqual([3, 3, 3]);
  }, 2_400_000);

  it('verifies the keys of every API server through the only reachable control plane', async () => {
    await using cluster = await talosCluster({ controlPlanes: 3, workers: 0, name: 'wallkeys' });
    await using directory = await operatorDirectory(cluster);
    await cluster.kubectl(['create', 'secret', 'generic', 'kept', '--from-literal', 'value=kept']);
    const wall = await firewall(cluster, { cp2: 'all', cp3: 'all' });

    const flags = [
      '--dir',
      directory.path,
      '--all',
      '--old-tokens',
      'invalidate',
      '--settle',
      '1s',
      '--yes',
      '-o',
      'json',
    ];
    const ichor = startIchor(['cluster', 'rotate-key', ...flags], { home: directory.path });

    expect(await ichor.ended, ichor.output()).toBe(0);
    expect(ichor.output()).toContain('the API servers on cp1, cp2, cp3 write with secretbox');
    expect(ichor.output()).toContain('reject tokens of the old key');
    await wall[Symbol.asyncDispose]();
    await expectHealthy(cluster);
    expect((await cluster.kubectl(['get', 'secret', 'kept', '-o', 'jsonpath={.data.value}'])).stdout).toBe(
      btoa('kept'),
    );
  }, 2_400_000);
});
