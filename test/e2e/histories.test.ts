import { copyFile, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { bundlePartsOf, differingTargets } from '../../pkg/bundle/index.ts';
import { cipherLabel, layoutDigest, readJoinSecrets, readLayout } from '../../pkg/machineconfig/index.ts';
import { sayOnStderr } from '../support/clock-lines.ts';
import { folderOf } from '../support/folder.ts';
import { describeReal } from '../support/real.ts';
import { type ClusterOptions, talosCluster } from '../talos/cluster.ts';
import { regenerateConfiguration } from '../talos/configuration.ts';
import { RIG_TOOLS } from '../talos/parts.ts';
import { expectHealthy, expectOldRefused, takeBefore } from './end-state.ts';
import { startIchor } from './ichor-process.ts';

const UNATTENDED = '--yes --follow --settle 2s';

const NO_IDENTITY = 'cluster: {discovery: {enabled: false}, id: {$patch: delete}, secret: {$patch: delete}}';

/** A patch that enables host DNS. Talos needs it in a container, but talosctl omits it from older config versions. */
const HOST_DNS = 'machine: {features: {hostDNS: {enabled: true, forwardKubeDNSToHost: true}}}';

const AESGCM_KEY = btoa('g'.repeat(32));
const AESGCM = `
apiVersion: v1alpha1
kind: KubeEtcdEncryptionConfig
$patch: delete
---
apiVersion: v1alpha1
kind: KubeEtcdEncryptionConfig
config:
  resources:
    - resources: [secrets]
      providers:
        - aesgcm: {keys: [{name: mine, secret: "${AESGCM_KEY}"}]}
`;

/** Starts a single-node cluster with one Secret, and creates an empty directory to import the cluster into. */
async function aCluster(stack: AsyncDisposableStack, options: Partial<ClusterOptions>) {
  const cluster = stack.use(await talosCluster({ controlPlanes: 1, workers: 0, ...options }));
  const { path } = stack.use(await folderOf({}));
  await cluster.kubectl(['create', 'secret', 'generic', 'kept', '--from-literal', 'value=kept']);
  const config = async (): Promise<string> =>
    (await cluster.talosctl(['get', 'machineconfig', 'v1alpha1', '-o', 'jsonpath={.spec}'])).stdout;

  async function ichor(line: string): Promise<string> {
    const running = startIchor([...line.split(' '), '--dir', path], { home: path });
    const code = await running.ended;
    sayOnStderr(`$ ichor ${line}\n${running.output()}`);
    expect(code).toBe(0);
    return running.output();
  }

  /** Copies these files from the directory to the test cluster, as a user would replace their own copies. */
  async function takeOver(...names: string[]): Promise<void> {
    for (const name of names) await copyFile(join(path, name), join(cluster.directory, name));
  }

  /** Applies a machine config, and checks that it preserves the cluster's secrets and stored objects. */
  async function expectToApply(file: string): Promise<void> {
    const [running, generated] = [await config(), await readFile(file, 'utf8')];
    // Leave the cluster identity out of the comparison, because the running config may have none.
    const identity = { clusterId: '', clusterSecret: bundlePartsOf(running, 'cp1').clusterSecret };
    const [before, after] = [running, generated].map((each) => ({ ...bundlePartsOf(each, 'config'), ...identity }));
    expect(differingTargets(before, after)).toEqual([]);
    expect(keysIn(generated)).toEqual(keysIn(running));

    const applied = await cluster.talosctl(['apply-config', '--mode', 'no-reboot', '--file', file]);
    expect(applied.code, applied.stderr).toBe(0);
    await expectHealthy(cluster);
    const kept = async () => (await cluster.kubectl(['get', 'secret', 'kept', '-o', 'jsonpath={.data.value}'])).stdout;
    await expect.poll(kept, { timeout: 120_000, interval: 1_000 }).toBe(btoa('kept'));
    await ichor('cluster status --check');
  }

  return { cluster, path, config, ichor, takeOver, expectToApply };
}

function keysIn(config: string): string[] {
  return readLayout(config, 'config').flatMap(({ ciphers }) =>
    ciphers.filter(({ provider }) => provider !== 'identity').map(cipherLabel),
  );
}

describeReal('a 1+0 cluster with older settings', { tools: RIG_TOOLS, root: true, linux: true }, () => {
  it('from Talos 1.2 (aescbc, no cluster identity) can be imported and rotated, and its config regenerated', async () => {
    await using stack = new AsyncDisposableStack();
    const { cluster, config, ichor, takeOver, expectToApply } = await aCluster(stack, {
      name: 'from12',
      contract: 'v1.2',
      patches: { all: [NO_IDENTITY, HOST_DNS] },
    });
    const before = await takeBefore(cluster);
    expect(keysIn(await config())).toEqual(['aescbc:key1']);
    expect(readJoinSecrets(await config()).clusterIdentity).toBeUndefined();

    expect(await ichor(`cluster import --talosconfig ${cluster.talosconfigFile}`)).toContain('has no cluster.id');
    const output = await ichor(`cluster rotate --all --provider secretbox ${UNATTENDED}`);
    await takeOver('secrets.yaml', 'talosconfig', 'kubeconfig');

    expect(keysIn(await config())).toEqual(['secretbox:key2']);
    expect(differingTargets(before.bundle, bundlePartsOf(await config(), 'cp1'))).toHaveLength(9);
    await expectOldRefused(cluster, before, ['talos', 'kubernetes', 'etcd', 'kubernetes-aggregator']);
    const [, contract] = /Generate configs with --talos-version (v1\.\d+)/.exec(output) ?? [];
    expect(contract).toBeDefined();
    // Omit the patch that removed the cluster identity, so that the new config gets the identity from the bundle.
    const edit = (argument: string): string =>
      argument === 'v1.2' ? contract : argument.replace(NO_IDENTITY, 'cluster: {discovery: {enabled: false}}');
    await expectToApply(await regenerateConfiguration(cluster.directory, [], 'controlplane', edit));
  }, 1_800_000);

  it('and an aesgcm key can be imported and rotated, and its config regenerated', async () => {
    await using stack = new AsyncDisposableStack();
    const { cluster, path, config, ichor, takeOver, expectToApply } = await aCluster(stack, {
      name: 'aesgcm',
      patches: { controlPlane: [AESGCM] },
    });
    const patch = join(path, 'documents', 'encryption-patch.yaml');
    expect(keysIn(await config())).toEqual(['aesgcm:mine']);

    expect(await ichor(`cluster import --talosconfig ${cluster.talosconfigFile}`)).toContain('encryption-patch.yaml');
    expect(await readFile(patch, 'utf8')).toContain(AESGCM_KEY);
    expect(await ichor('cluster rotate --only etcd-encryption --dry-run')).toContain('Dry run: the nodes accept');
    await ichor(`cluster rotate --only etcd-encryption ${UNATTENDED}`);
    await takeOver('secrets.yaml');

    expect(keysIn(await config())).toEqual(['aesgcm:mine']);
    expect(await config()).not.toContain(AESGCM_KEY);
    const edit = (argument: string): string => (argument === AESGCM ? `@${patch}` : argument);
    const regenerated = await regenerateConfiguration(cluster.directory, [], 'controlplane', edit);
    expect(layoutDigest(readLayout(await readFile(regenerated, 'utf8'), 'regenerated'))).toBe(
      layoutDigest(readLayout(await config(), 'cp1')),
    );
    await expectToApply(regenerated);
  }, 1_200_000);
});
