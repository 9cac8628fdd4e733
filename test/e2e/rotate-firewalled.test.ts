import { afterAll, beforeAll, expect, it } from 'vitest';
import { CA_TARGETS } from '../../api/v1alpha1/index.ts';
import { caOf } from '../../pkg/bundle/index.ts';
import { describeReal } from '../support/real.ts';
import { type TalosCluster, talosCluster } from '../talos/cluster.ts';
import { firewall } from '../talos/firewall.ts';
import { type OperatorDirectory, operatorDirectory } from './cluster-directory.ts';
import { bundleIn, expectHealthy, expectOldRefused, takeBefore } from './end-state.ts';
import { startIchor } from './ichor-process.ts';

const NEEDS = { tools: ['machined', 'talosctl', 'kubectl', 'etcdctl'], root: true, linux: true };

// These tests share one cluster, and run in order.
describeReal('a rotation behind a firewall that leaves one of three control planes reachable', NEEDS, () => {
  const stack = new AsyncDisposableStack();
  let cluster: TalosCluster;
  let directory: OperatorDirectory;

  beforeAll(async () => {
    cluster = stack.use(await talosCluster({ controlPlanes: 3, workers: 0, name: 'wall30' }));
    directory = stack.use(await operatorDirectory(cluster));
  });

  afterAll(() => stack.disposeAsync());

  /** Rotates behind the firewall. It is then removed, so that the test can check every node directly. */
  async function rotate(line: string): Promise<string> {
    await using _wall = await firewall(cluster, { cp2: 'all', cp3: 'all' });
    const ichor = startIchor([...line.split(' '), '--dir', directory.path], { home: directory.path });
    expect(await ichor.ended, ichor.output()).toBe(0);
    await directory.handBack();
    return ichor.output().replace(/\s+/g, ' ');
  }

  it('reboots each control plane twice, and replaces only the CAs that were asked for', async () => {
    const before = await takeBefore(cluster);

    const output = await rotate('cluster rotate-ca --ca talos,etcd --yes --follow');

    await expectHealthy(cluster);
    await expectOldRefused(cluster, before, ['talos', 'etcd']);
    expect(output).toContain('No direct route to kube-apiserver on cp2, cp3');
    expect(cluster.machines.map((machine) => machine.boots())).toEqual([3, 3, 3]);
    const after = await bundleIn(directory.path);
    const changed = CA_TARGETS.filter(
      (target) => caOf(after, target).certificate.fingerprint !== caOf(before.bundle, target).certificate.fingerprint,
    );
    expect(changed).toEqual(['talos', 'etcd']);
  }, 2_400_000);

  it('verifies the keys of every API server through that control plane', async () => {
    await cluster.kubectl(['create', 'secret', 'generic', 'kept', '--from-literal', 'value=kept']);

    const output = await rotate('cluster rotate-key --all --old-tokens invalidate --settle 1s --yes -o json');

    expect(output).toContain('the API servers on cp1, cp2, cp3 write with secretbox');
    expect(output).toContain('reject tokens of the old key');
    await expectHealthy(cluster);
    expect((await cluster.kubectl(['get', 'secret', 'kept', '-o', 'jsonpath={.data.value}'])).stdout).toBe(
      btoa('kept'),
    );
  }, 2_400_000);
});
