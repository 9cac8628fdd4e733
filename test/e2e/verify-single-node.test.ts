import { spawn } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { EXIT_CODES } from '../../internal/cli/exit-codes.ts';
import { describeReal } from '../support/real.ts';
import { talosCluster } from '../talos/cluster.ts';
import { RIG_TOOLS } from '../talos/parts.ts';
import { operatorDirectory } from './cluster-directory.ts';
import { terminalIn } from './terminal.ts';

/** `LANE_STEPS` runs only some steps, such as `before,etcd,aggregator`. They must all pass. */
const ONLY = process.env.LANE_STEPS;

describeReal('ichor cluster verify on a single node', { tools: RIG_TOOLS, root: true, linux: true }, () => {
  it('passes every step that one node allows, while each processor is busy', { timeout: 2_600_000 }, async () => {
    await using stack = new AsyncDisposableStack();
    const cluster = stack.use(await talosCluster({ controlPlanes: 1, workers: 0, name: 'verify10' }));
    const directory = stack.use(await operatorDirectory(cluster));
    const reports = join(directory.path, 'reports');
    for (let processor = 0; processor < availableParallelism(); processor += 1) {
      const load = spawn('timeout', ['2600', 'sh', '-c', 'while :; do :; done'], { stdio: 'ignore' });
      stack.defer(() => void load.kill());
    }

    await terminalIn(directory.path, stack).run(
      `cluster verify --yes --reports ${reports}${ONLY ? ` --only ${ONLY}` : ''}`,
      EXIT_CODES[ONLY ? 'ok' : 'incomplete'].code,
    );

    const { steps } = JSON.parse(await readFile(join(reports, 'report.json'), 'utf8'));
    expect(steps.filter(({ outcome }) => outcome !== 'passed')).toMatchObject(
      ONLY ? [] : [{ id: 'machine-off', outcome: 'not-done' }],
    );
  });
});
