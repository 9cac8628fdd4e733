import { appendFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { cpus, loadavg, tmpdir } from 'node:os';
import { join } from 'node:path';
import { operatorDirectory } from '../../e2e/cluster-directory.ts';
import { sayOnStderr } from '../../support/clock-lines.ts';
import { takingDown } from '../../support/leaving.ts';
import { countOption, readOptions } from '../../support/options.ts';
import { type TalosCluster, talosCluster } from '../../talos/cluster.ts';
import { untilHealthy } from '../leak/healthy.ts';
import { rebootByHand } from './baseline.ts';
import { type Half, report } from './report.ts';
import { rotateEtcdCa } from './rotation.ts';
import { startSampler } from './sampler.ts';
import { deployWorkloads } from './workloads.ts';

const { positionals, values } = readOptions(
  `usage: node test/bench/drains/main.ts [ichor] [baseline] [report] [--results DIR] [--control-planes N]

Measures what drains cost ten applications on a real cluster of three control planes. Needs Linux, root and Go.

  ichor      rotate the etcd CA with the Ichor of this working tree: two rounds of reboots
  baseline   one round of kubectl drain, talosctl reboot, kubectl uncordon and a wait for the workloads
  report     run nothing, and print the figures in DIR

By default both halves run on one cluster. Each replaces its own files in DIR (ichor-bench-drains in the temporary
directory), and writes to them as it goes. The report covers all that DIR holds. A missed must gives exit code 1.
`,
  {
    options: {
      results: { type: 'string', default: join(tmpdir(), 'ichor-bench-drains') },
      'control-planes': { type: 'string', default: '3' },
    },
    allowPositionals: true,
  },
);

const HALVES = ['ichor', 'baseline'];
const halves = positionals.length > 0 ? positionals.filter((name) => name !== 'report') : HALVES;
const unknown = halves.find((name) => !HALVES.includes(name));
if (unknown !== undefined) throw new Error(`unknown argument ${unknown}; expected ichor, baseline or report`);
const controlPlanes = countOption('control-planes', values['control-planes'], [1, 5]);
const fileOf = (half: string): string => join(values.results, `${half}.jsonl`);

async function measure(cluster: TalosCluster, half: string): Promise<void> {
  const write = (line: object): void => appendFileSync(fileOf(half), `${JSON.stringify(line)}\n`);
  sayOnStderr(`bench: starting the workloads for the half "${half}"`);
  await deployWorkloads(cluster);
  await using sampler = await startSampler(cluster);
  await untilHealthy(cluster);
  await sampler.untilSettled();
  writeFileSync(fileOf(half), '');
  sampler.record((sample) => write({ sample }));
  if (half === 'ichor') {
    await using directory = await operatorDirectory(cluster);
    write({ rotation: await rotateEtcdCa(directory.path, values.results) });
    await directory.handBack();
    await sampler.untilSettled();
  } else await rebootByHand(cluster, sampler);
  write({ host: { processor: cpus()[0]?.model, cores: cpus().length, load: loadavg()[1] } });
}

function read(half: string): Half {
  const text = existsSync(fileOf(half)) ? readFileSync(fileOf(half), 'utf8') : '';
  const lines = text.split('\n').flatMap((line) => (line === '' ? [] : [JSON.parse(line)]));
  return {
    samples: lines.flatMap(({ sample }) => sample ?? []),
    rotation: lines.find((line) => line.rotation)?.rotation,
  };
}

try {
  mkdirSync(values.results, { recursive: true });
  if (halves.length > 0)
    await takingDown(async ({ keep, signal }) => {
      const cluster = await keep(talosCluster({ name: 'drains', controlPlanes, workers: 0, signal }));
      for (const half of halves) await measure(cluster, half);
    });
} finally {
  const { text, meetsMusts } = report(read('ichor'), read('baseline'));
  process.stdout.write(text);
  if (!meetsMusts) process.exitCode = 1;
}
