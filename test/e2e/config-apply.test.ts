import { expect, it } from 'vitest';
import { digestOf } from '../../internal/engine/index.ts';
import { describeReal } from '../support/real.ts';
import { talosCluster } from '../talos/cluster.ts';
import { operatorDirectory } from './cluster-directory.ts';
import { expectHealthy, expectOldRefused, expectValidConfigurations, takeBefore } from './end-state.ts';
import { startIchor } from './ichor-process.ts';
import { applyStaleConfig } from './stale-config.ts';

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
    const stale = { cp1: await configOf('cp1'), w1: await configOf('w1') };
    expect(await ichor('cluster rotate-ca --yes --follow --settle 5s')).toMatch(/^exit 0/);
    await directory.handBack();
    const rotated = await digests();

    for (const [name, config] of Object.entries(stale)) {
      await applyStaleConfig(cluster, name, { config, kubeconfig: before.kubeconfig });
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
