import { loadavg } from 'node:os';
import { resolve } from 'node:path';
import { operatorDirectory } from '../../e2e/cluster-directory.ts';
import { observeRotation } from '../../e2e/observed-rotation.ts';
import { takingDown } from '../../support/leaving.ts';
import { countOption, readOptions } from '../../support/options.ts';
import { tail } from '../../support/run.ts';
import { type TalosCluster, talosCluster } from '../../talos/cluster.ts';
import { untilHealthy } from '../leak/healthy.ts';

const USAGE = `usage: node test/bench/rotation-time/main.ts [--control-planes 1] [--workers 0] [--baseline ICHOR_JS]

Times two rotations of one real Talos cluster and prints their ratio. Needs Linux, root and Go.
By default: the aggregator CA alone against the Kubernetes and aggregator CAs together.
With --baseline: all four CAs against the same rotation by another build of ichor.
`;

const { values } = readOptions(USAGE, {
  options: {
    'control-planes': { type: 'string', default: '1' },
    workers: { type: 'string', default: '0' },
    baseline: { type: 'string' },
  },
});

interface Run {
  readonly name: string;
  readonly args: readonly string[];
  readonly program?: string;
}

/** Flags that shorten the settle time. Both compared rotations wait that long, which would hide their difference. */
const NO_SETTLE = ['--settle', '1s'];

const [subject, reference]: readonly [Run, Run] =
  values.baseline === undefined
    ? [
        { name: 'aggregator', args: ['--ca', 'kubernetes-aggregator', ...NO_SETTLE] },
        { name: 'kubernetes + aggregator', args: ['--ca', 'kubernetes,kubernetes-aggregator', ...NO_SETTLE] },
      ]
    : [
        { name: 'four CAs', args: ['--all'] },
        { name: 'four CAs, baseline', args: ['--all'], program: resolve(values.baseline) },
      ];

await takingDown(async ({ keep, signal }) => {
  const controlPlanes = countOption('control-planes', values['control-planes'], [1, 5]);
  const cluster = await keep(
    talosCluster({ controlPlanes, workers: countOption('workers', values.workers, [0, 3]), signal }),
  );
  const ratio = (await timeMs(cluster, subject)) / (await timeMs(cluster, reference));
  process.stdout.write(`ratio: ${ratio.toFixed(2)}\n`);
});

async function timeMs(cluster: TalosCluster, { name, ...run }: Run): Promise<number> {
  await untilHealthy(cluster);
  await using directory = await operatorDirectory(cluster);
  const { exitCode, output, wallMs, cpuMs } = await observeRotation({ cluster, directory: directory.path, ...run });
  if (exitCode !== 0) throw new Error(`${name}: ichor exited with ${exitCode}:\n${tail(output, 20)}`);
  await directory.handBack();
  process.stderr.write(output);
  process.stdout.write(
    `${name}: ${Math.round(wallMs / 1000)} s, CPU ${(cpuMs / 1000).toFixed(1)} s, host load ${loadavg()[1]?.toFixed(1)}\n`,
  );
  return wallMs;
}
