import { expect, it } from 'vitest';
import { describeReal } from '../support/real.ts';
import { succeeded } from '../talos/clients.ts';
import { RIG_TOOLS } from '../talos/parts.ts';
import { operatorDirectory } from './cluster-directory.ts';
import { startIchor } from './ichor-process.ts';
import { installChart, NAMESPACE, selfHostingCluster } from './self-hosted.ts';

const NEEDS = { tools: RIG_TOOLS, programs: ['helm', 'nft'], root: true, linux: true };

describeReal('a controller that rotates the keys of its own 1+0 cluster', NEEDS, () => {
  it('survives the rotation of its own token and of the key that encrypts its bundle', async () => {
    await using cluster = await selfHostingCluster({ controlPlanes: 1, workers: 0, name: 'own' });
    await using directory = await operatorDirectory(cluster);
    await installChart(cluster, { replicas: 1 });
    const kubectl = async (line: string): Promise<string> =>
      succeeded(line, await cluster.kubectl(['-n', NAMESPACE, ...line.split(' ')]));
    async function ichor(command: string, ...args: string[]): Promise<void> {
      const target = [cluster.name, '--kubeconfig', cluster.kubeconfigFile, '-n', NAMESPACE, '--yes'];
      const running = startIchor(['cluster', command, ...target, ...args], { home: directory.path });
      expect(await running.ended, running.output()).toBe(0);
    }
    await ichor('register', '--dir', directory.path);
    const pod = (await kubectl('get pods -o name')).trim();

    await ichor('rotate-key', '--all', '--restart-workloads', '--key-name', 'next');

    expect(await kubectl('get pods -o name')).not.toContain(pod);
    await kubectl('wait --for=condition=EtcdDataEncryptionUpToDate talosoperation --all');
    await kubectl('wait --for=condition=BundleBackupStale taloscluster --all');
    expect(await kubectl('get secrets -o name')).toContain('own.document.encryption-patch-yaml');
    expect(await kubectl('describe secret own-bundle')).not.toContain('keyrotation.yaml');
  }, 1_500_000);
});
