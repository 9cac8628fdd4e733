import { join } from 'node:path';
import { expect, it } from 'vitest';
import { folderOf } from '../support/folder.ts';
import { describeReal } from '../support/real.ts';
import { succeeded } from '../talos/clients.ts';
import { RIG_TOOLS } from '../talos/parts.ts';
import { createSecrets } from '../talos/workloads.ts';
import { operatorDirectory } from './cluster-directory.ts';
import { ownersSecrets, recoverFromSnapshot } from './restore-steps.ts';
import { installChart, NAMESPACE, runIchor, selfHostingCluster } from './self-hosted.ts';

const NEEDS = { tools: RIG_TOOLS, programs: ['helm', 'nft'], root: true, linux: true };

describeReal('a controller that rotates the keys of its own 1+0 cluster', NEEDS, () => {
  it('waits for an export that restores later snapshots, and survives the rotation of its own token', async () => {
    await using cluster = await selfHostingCluster({ controlPlanes: 1, workers: 0, name: 'own' });
    await using directory = await operatorDirectory(cluster);
    await installChart(cluster, { replicas: 1 });
    await createSecrets(cluster, 5);
    const secrets = await ownersSecrets(cluster);
    const kubectl = async (line: string): Promise<string> =>
      succeeded(line, await cluster.kubectl(['-n', NAMESPACE, ...line.split(' ')]));
    await using outside = await folderOf({});
    const ichor = (line: string, code?: number) => runIchor(directory.path, line, code);
    const kubeconfig = `--kubeconfig ${cluster.kubeconfigFile}`;
    const rotate = `cluster rotate-key own ${kubeconfig} -n ${NAMESPACE} --yes --all --restart-workloads --key-name next`;
    await ichor(`cluster register own ${kubeconfig} -n ${NAMESPACE} --yes --dir ${directory.path}`);
    const pod = (await kubectl('get pods -o name')).trim();

    const stopped = await ichor(rotate, 5);

    expect(stopped).toContain('waits before Issuing');
    expect(await kubectl('get talosoperations --no-headers')).toMatch(/Paused +Accepting +AwaitingExport/);
    const [, printed] = /ichor (cluster bundle-export --kubeconfig .*)/.exec(stopped) ?? [];
    const exported = join(outside.path, 'export.yaml');
    await ichor(`${printed} --to ${exported}`);
    await ichor(rotate);

    expect(await kubectl('get pods -o name')).not.toContain(pod);
    await kubectl('wait --for=condition=EtcdDataEncryptionUpToDate talosoperation --all');
    await kubectl('wait --for=condition=BundleBackupStale taloscluster --all');
    expect(await kubectl('get secrets -o name')).toContain('own.document.encryption-patch-yaml');
    expect(await kubectl('describe secret own-bundle')).not.toContain('keyrotation.yaml');

    const snapshot = join(outside.path, 'later.db');
    succeeded('talosctl etcd snapshot', await cluster.talosctl(['etcd', 'snapshot', snapshot]));
    await cluster.controlPlanes[0].powerOff();
    const recovered = join(outside.path, 'recovered');
    await ichor(
      `cluster import --dir ${recovered} --secrets ${exported} --talosconfig ${cluster.talosconfigFile} --offline`,
    );

    expect(await ichor(`etcd backup decrypt ${snapshot} --dir ${directory.path}`, 4)).toContain(
      'keys that are not here',
    );
    const said = await ichor(`etcd backup decrypt ${snapshot} --dir ${recovered}`);
    expect(said).toMatch(/Keys: secretbox:next\b.* for \d+ objects/);

    await recoverFromSnapshot(cluster, (line) => ichor(`${line} --dir ${recovered}`), snapshot, said);

    expect(secrets).toHaveLength(5);
    expect(await ownersSecrets(cluster)).toEqual(secrets);
    await cluster.healthy();
  }, 2_400_000);
});
