import { join } from 'node:path';
import { expect, it } from 'vitest';
import { digestOf } from '../../internal/engine/index.ts';
import { folderOf } from '../support/folder.ts';
import { describeReal } from '../support/real.ts';
import { talosCluster } from '../talos/cluster.ts';
import { operatorDirectory } from './cluster-directory.ts';
import { expectHealthy, expectOldRefused, expectValidConfigurations, takeBefore } from './end-state.ts';
import { startIchor } from './ichor-process.ts';

const NEEDS = { tools: ['machined', 'talosctl', 'kubectl', 'etcdctl'], root: true, linux: true };

describeReal('ichor config apply on a 1+1 cluster', NEEDS, () => {
  it('repairs stale configs that were applied after a rotation', async () => {
    await using cluster = await talosCluster({ controlPlanes: 1, workers: 1, name: 'stale11' });
    await using directory = await operatorDirectory(cluster);
    const before = await takeBefore(cluster);
    const configOf = async (name: string): Promise<string> =>
      String(await cluster.machine(name).readFile('/system/state/config.yaml'));
    const digests = async (): Promise<string[]> => [await configOf('cp1'), await configOf('w1')].map(digestOf);
    const ichor = async (line: string): Promise<string> => {
      const started = startIchor([...line.split(' '), '--dir', directory.path], { home: directory.path });
      return `exit ${await started.ended}\n${started.output()}`;
    };
    await using stale = await folderOf({ cp1: await configOf('cp1'), w1: await configOf('w1') });
    expect(await ichor('cluster rotate-ca --yes --follow --settle 5s')).toMatch(/^exit 0/);
    await directory.handBack();
    const rotated = await digests();

    for (const name of ['cp1', 'w1']) {
      const applied = await cluster.talosctl(
        ['apply-config', '--mode', 'no-reboot', '--file', join(stale.path, name)],
        {
          node: cluster.machine(name).address,
        },
      );
      expect(applied.code, applied.stderr).toBe(0);
      await expect
        .poll(() => ichor('cluster status --check'), { timeout: 120_000, interval: 2_000 })
        .toMatch(/^exit 11\n.*, kubernetes: uses the retired CA/s);

      expect(await ichor('config apply --yes --trust-retired-ca')).toMatch(/^exit 0/);

      expect(await digests()).toEqual(rotated);
      await expectHealthy(cluster);
      expect(await ichor('cluster status --check')).toMatch(/^exit 0/);
    }
    await expectValidConfigurations(cluster);
    await expectOldRefused(cluster, before, ['talos', 'kubernetes']);
  }, 1_500_000);
});
