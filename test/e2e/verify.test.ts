import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { describeReal } from '../support/real.ts';
import { talosCluster } from '../talos/cluster.ts';
import { RIG_TOOLS } from '../talos/parts.ts';
import { lockThreeControlPlanes } from '../talos/teardown.ts';
import { operatorDirectory } from './cluster-directory.ts';
import { startIchor } from './ichor-process.ts';
import { NINE_SECRETS } from './leak-check.ts';

/** `LANE_STEPS` runs other steps instead, such as `before,etcd,aggregator`. */
const STEPS = process.env.LANE_STEPS ?? 'before,all,after';

describeReal('ichor cluster verify', { tools: RIG_TOOLS, root: true, linux: true }, () => {
  it('passes for a rotation of all secrets, and reports that none of the nine old secrets works', {
    timeout: 2_400_000,
  }, async () => {
    using _turn = await lockThreeControlPlanes('verifying a cluster');
    await using cluster = await talosCluster({ controlPlanes: 3, workers: 1, name: 'verify31' });
    await using directory = await operatorDirectory(cluster);
    const reports = join(directory.path, 'reports');
    const args = ['cluster', 'verify', '--dir', directory.path, '--only', STEPS, '--reports', reports];

    const ichor = startIchor([...args, '--yes'], { home: directory.path, echo: true });

    expect(await ichor.ended, ichor.output()).toBe(0);
    if (process.env.LANE_STEPS) return;
    const { checks, figures } = JSON.parse(await readFile(join(reports, 'report.json'), 'utf8')).steps[1];
    const tried = checks.filter(({ what }) => what.includes('no longer works')).map(({ what }) => what.split(':')[0]);
    expect(new Set(tried)).toEqual(new Set(NINE_SECRETS));
    expect(Object.keys(figures).filter((name) => name.includes('not checked'))).toEqual([]);
  });
});
