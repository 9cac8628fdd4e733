import { readFile } from 'node:fs/promises';
import { loadavg } from 'node:os';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { sayOnStderr } from '../support/clock-lines.ts';
import { describeReal } from '../support/real.ts';
import { type TalosCluster, talosCluster } from '../talos/cluster.ts';
import { RIG_TOOLS } from '../talos/parts.ts';
import { lockThreeControlPlanes } from '../talos/teardown.ts';
import { BUSY_ATTEMPT_MS } from '../talos/traffic.ts';
import { type OperatorDirectory, operatorDirectory } from './cluster-directory.ts';
import { expectHealthy } from './end-state.ts';
import { tryLeakedSecrets, workingSecrets } from './leak-check.ts';
import { observeRotation } from './observed-rotation.ts';

// Talos 1.14.1 with the edits of test/tools/talos-etcd-restart.ts. Each rotation prints its time.
describeReal('Ichor on a 3+1 cluster whose Talos restarts etcd', { tools: RIG_TOOLS, root: true, linux: true }, () => {
  const stack = new AsyncDisposableStack();
  let cluster: TalosCluster;
  let directory: OperatorDirectory;

  const bootIds = () => cluster.machines.map((machine) => machine.bootId());
  const worksWith = async (secrets) => workingSecrets(await tryLeakedSecrets(cluster, secrets)).includes('etcd');

  /** Rotates the etcd CA, and returns which machines have another boot ID. */
  async function rotate(...options) {
    const [boots, old] = [bootIds(), await readFile(cluster.secretsFile, 'utf8')];
    expect(await worksWith(old)).toBe(true);
    const args = ['--only', 'etcd', ...options];
    const request = { cluster, directory: directory.path, command: 'rotate', attemptMs: BUSY_ATTEMPT_MS };
    const { output, exitCode, traffic, stages, wallMs } = await observeRotation({ ...request, args });
    sayOnStderr(`${output}\n${JSON.stringify({ options, wallMs, stages, load: loadavg(), traffic })}`);
    await directory.handBack();
    expect(exitCode).toBe(0);
    expect(traffic).toMatchObject({ failures: [], lostWrites: 0 });
    await expectHealthy(cluster);
    expect(await worksWith(old)).toBe(false);
    return bootIds().map((id, index) => id !== boots[index]);
  }

  beforeAll(async () => {
    stack.use(await lockThreeControlPlanes('rotating without reboots'));
    cluster = stack.use(
      await talosCluster({ controlPlanes: 3, workers: 1, talos: '1.14-etcd-restart', name: 'spared' }),
    );
    directory = stack.use(await operatorDirectory(cluster));
  }, 3_600_000);

  afterAll(() => stack.disposeAsync());

  it('replaces the etcd CA without a reboot or a failed request', async () => {
    expect(await rotate()).toEqual([false, false, false, false]);
  }, 1_800_000);

  it('reboots the control planes all the same with --reboots always', async () => {
    expect(await rotate('--reboots', 'always')).toEqual([true, true, true, false]);
  }, 3_000_000);
});
