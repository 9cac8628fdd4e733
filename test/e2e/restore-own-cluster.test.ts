import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { labelledInventory } from '../../internal/operations/export/inventory.ts';
import { ROOT } from '../architecture/sources.ts';
import { folderOf } from '../support/folder.ts';
import { describeReal } from '../support/real.ts';
import { output } from '../support/run.ts';
import { succeeded } from '../talos/clients.ts';
import { RIG_TOOLS } from '../talos/parts.ts';
import { waitFor } from '../talos/wait.ts';
import { createSecrets } from '../talos/workloads.ts';
import { toolPath } from '../tools/tools.ts';
import { operatorDirectory } from './cluster-directory.ts';
import { ownersSecrets, recoverFromSnapshot } from './restore-steps.ts';
import { installChart, NAMESPACE, runIchor, selfHostingCluster } from './self-hosted.ts';

const NEEDS = { tools: RIG_TOOLS, programs: ['helm', 'nft', 'age'], root: true, linux: true };

describeReal('a policy that rotates the encryption key of its own 1+0 cluster', NEEDS, () => {
  it('leaves a snapshot that the age identity and an earlier export restore', { timeout: 2_400_000 }, async () => {
    await using cluster = await selfHostingCluster({ controlPlanes: 1, workers: 0, name: 'weekly' });
    await using safe = await folderOf({});
    const [key, early, snapshot, talosconfig] = ['key.txt', 'prod.age', 'snapshot.db', 'talosconfig'].map((name) =>
      join(safe.path, name),
    );
    const identity = await generateX25519Identity();
    const recipient = await identityToRecipient(identity);
    await writeFile(key, identity, { mode: 0o600 });
    const kubectl = async (line: string, input?: string): Promise<string> =>
      succeeded(line, await cluster.kubectl(['-n', NAMESPACE, ...line.split(' ')], { input }));
    const until = (what: string, line: string, expected: RegExp) =>
      waitFor(what, 900_000, async () => expected.test(await kubectl(line)), 2_000);
    const inCluster = `--cluster prod -n ${NAMESPACE} --kubeconfig ${cluster.kubeconfigFile}`;
    await installChart(cluster, { replicas: 1 });
    await createSecrets(cluster, 20);
    const secrets = await ownersSecrets(cluster);
    {
      await using directory = await operatorDirectory(cluster);
      const register = `cluster register prod -n ${NAMESPACE} --kubeconfig ${cluster.kubeconfigFile} --yes`;
      await runIchor(directory.path, `${register} --dir ${directory.path}`);
      await runIchor(directory.path, `cluster bundle-export ${inCluster} --to ${early} --recipient ${recipient}`);
    }

    // The weekly example, due at once.
    const example = await readFile(join(ROOT, 'docs/examples/policy-weekly.yaml'), 'utf8');
    const { spec, ...policy } = parse(example.replace('age1...', recipient));
    const due = { ...spec, windows: undefined, etcdEncryption: { interval: '1s' } };
    await kubectl('apply -f -', JSON.stringify({ ...policy, spec: due }));
    await until('the policy to start', 'get talosoperations -o name', /prod-etcd/);
    await kubectl('apply -f -', JSON.stringify({ ...policy, spec }));
    await until('the rotation', 'get talosoperations --no-headers', /Completed +Done/);
    await waitFor('the export of its result to replace the earlier ones', 300_000, async () => {
      const { items } = JSON.parse(await kubectl('get controllerrevisions -o json'));
      const held = items.map(({ data }) => labelledInventory(Buffer.from(data.ichorExport, 'base64')));
      return held.length === 1 && held[0].pending.length === 0;
    });
    succeeded('talosctl etcd snapshot', await cluster.talosctl(['etcd', 'snapshot', snapshot]));
    await cluster.controlPlanes[0].powerOff();

    // docs/guides/disaster-recovery.md, from step 1.
    await using home = await folderOf({});
    const ichor = (line: string, code?: number) => runIchor(home.path, line, code);
    const generate = `gen config prod ${cluster.endpoint} --with-secrets /dev/stdin --output-types talosconfig`;
    const talosctl = toolPath('talosctl');
    await output('sh', ['-c', `age -d -i ${key} ${early} | ${talosctl} ${generate} -o ${talosconfig}`]);
    await output(talosctl, ['--talosconfig', talosconfig, 'config', 'endpoint', cluster.controlPlanes[0].address]);
    const first = `--dir ${join(safe.path, 'prod')} --identity ${key}`;
    await ichor(`cluster import ${first} --secrets ${early} --talosconfig ${talosconfig} --offline`);
    const advice = await ichor(`etcd backup decrypt ${snapshot} ${first}`, 4);
    const steps = [...advice.matchAll(/^ +(ichor|rm) (.*)$/gm)];
    // The advice puts the new directory into the working directory.
    const restored = join(safe.path, 'prod-restored');
    let said = '';
    for (const [, program, words] of steps) {
      if (program === 'rm') await output('rm', words.split(' '));
      else said = await ichor(words.replace(/--dir \S+/, `--dir ${restored}`));
    }
    await recoverFromSnapshot(cluster, (line) => ichor(`${line} --dir ${restored} --identity ${key}`), snapshot, said);

    expect(secrets).toHaveLength(20);
    expect(await ownersSecrets(cluster)).toEqual(secrets);
    await ichor(`config apply ${inCluster} --yes`);
    await cluster.healthy();
    await ichor(`cluster status ${inCluster} --check`);
  });
});
