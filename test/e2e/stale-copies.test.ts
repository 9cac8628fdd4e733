import { cpSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { EXIT_CODES } from '../../internal/cli/exit-codes.ts';
import { digestOf } from '../../internal/engine/index.ts';
import { folderOf } from '../support/folder.ts';
import { describeReal } from '../support/real.ts';
import { talosCluster } from '../talos/cluster.ts';
import { RIG_TOOLS } from '../talos/parts.ts';
import { operatorDirectory } from './cluster-directory.ts';
import { expectHealthy } from './end-state.ts';
import { startIchor } from './ichor-process.ts';
import { tryLeakedSecrets, workingSecrets } from './leak-check.ts';
import { applyStaleConfig } from './stale-config.ts';

const TARGETS = ['kubernetes', 'talos-token', 'bootstrap-token', 'cluster-identity'];
const ROTATE = `cluster rotate --only ${TARGETS.join()} --yes --settle 5s`;

describeReal('stale copies of a cluster directory (1+1 nodes)', { tools: RIG_TOOLS, root: true, linux: true }, () => {
  it('cannot put an old secret back on the nodes after a rotation from the current directory', async () => {
    await using cluster = await talosCluster({ controlPlanes: 1, workers: 1, name: 'copies11' });
    await using directory = await operatorDirectory(cluster);
    const configOf = async (name) => String(await cluster.machine(name).readFile('/system/state/config.yaml'));
    const digests = async () => [await configOf('cp1'), await configOf('w1')].map(digestOf);
    await using saved = await folderOf({});
    const stale = { config: await configOf('cp1'), kubeconfig: await readFile(cluster.kubeconfigFile, 'utf8') };
    const oldBundle = await readFile(cluster.secretsFile, 'utf8');
    const stillWorking = async () =>
      workingSecrets(await tryLeakedSecrets(cluster, oldBundle)).filter((secret) => TARGETS.includes(secret));
    function copy(name) {
      cpSync(directory.path, join(saved.path, name), { recursive: true });
      return join(saved.path, name);
    }
    async function ichor(line, expected: keyof typeof EXIT_CODES = 'ok', path = directory.path) {
      const started = startIchor([...line.split(' '), '--dir', path], { home: path });
      const code = await started.ended;
      process.stderr.write(`ichor ${line} --dir ${path}: exit ${code}\n${started.output().slice(-1_500)}\n`);
      expect(code, started.output()).toBe(EXIT_CODES[expected].code);
      return started.output();
    }

    expect(await stillWorking()).toEqual(TARGETS);
    const before = copy('before');
    await ichor(ROTATE, 'handoff');
    const atHandOff = copy('hand-off');
    await ichor(`${ROTATE} --follow`);
    await directory.handBack();
    const rotated = await digests();

    expect(await ichor('cluster status --check', 'check-failed', before)).toContain('the bundle is out of date');
    await ichor('config apply --yes', 'refused', before);
    await ichor('operation abort --yes', 'not-found', before);
    await ichor(`${ROTATE} --follow`, 'refused', before);

    await ichor('cluster status --check', 'check-failed', atHandOff);
    await ichor('config apply --yes', 'refused', atHandOff);
    await ichor('operation abort --yes', 'refused', atHandOff);
    // The copy of the directory that was made at the hand-off has the new secrets. Resuming from that copy therefore
    // only verifies the stages again and finishes.
    await ichor(`${ROTATE} --follow`, 'ok', atHandOff);

    expect(await digests()).toEqual(rotated);
    expect(await stillWorking()).toEqual([]);

    await applyStaleConfig(cluster, 'cp1', stale);
    await expect
      .poll(() => ichor('cluster status --check', 'check-failed'), { timeout: 120_000, interval: 5_000 })
      .toMatch(/kubernetes: uses the retired CA.*ichor config apply/s);
    await ichor('config apply --yes');

    expect(await digests()).toEqual(rotated);
    await expectHealthy(cluster);
    await ichor('cluster status --check');
    expect(await stillWorking()).toEqual([]);
  }, 2_400_000);
});
