import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { createMint } from '../../internal/simulator/index.ts';
import { CHECKERS, run as rotate } from '../simulation/harness/index.ts';
import { createFleetCluster } from '../simulation/ports/index.ts';
import { plain, TARGET_SETS } from '../simulation/scenarios.ts';
import type { BenchRow } from './pki.ts';
import { measureProductShare } from './product-share.ts';

/** The goal, in simulated rotations per second on one core, for three control planes and two workers. */
const ROTATIONS_GOAL = 300;
/** Resident memory at 1,000 clusters, MiB. */
const MEMORY_GOAL = 1024;
const LOOKS_EACH = 12;

/** Measures rotations and observations per second of CPU time, and the cost of many clusters in one process. */
export async function run(): Promise<BenchRow[]> {
  return [...(await rotations(['talos'], 400)), ...(await rotations(TARGET_SETS.at(-1) ?? [], 40)), ...fleets()];
}

/** Measures rotations after an equal number of warm-up rotations, during which Node.js is still compiling. */
async function rotations(targets: (typeof TARGET_SETS)[number], rounds: number): Promise<BenchRow[]> {
  const mint = await createMint(2);
  async function rotateFrom(first: number): Promise<number> {
    let looks = 0;
    for (let seed = first; seed < first + rounds; seed += 1) {
      const result = await rotate(plain('3+2', targets, seed), { mint, checkers: CHECKERS });
      if (result.end !== 'done') throw new Error(`seed ${seed} ended ${result.end}`);
      looks += result.looks;
    }
    return looks;
  }
  await rotateFrom(1_000);
  const before = process.cpuUsage();
  const looks = await rotateFrom(1);
  const used = process.cpuUsage(before);
  const seconds = (used.user + used.system) / 1e6;
  const share = await measureProductShare(() => rotateFrom(2_000));
  const row = (name: string, value: number, unit: string, reference: number): BenchRow => ({
    name: `${name} of 3+2, ${targets.length === 1 ? targets[0] : 'all targets'}, every property asked`,
    value,
    unit,
    reference,
    ratio: value / reference,
  });
  return [
    row('simulated rotations', rounds / seconds, '1/s', ROTATIONS_GOAL),
    row('if world and checkers cost nothing: rotations', rounds / (seconds * share), '1/s', ROTATIONS_GOAL),
    row('looks in simulated rotations', looks / seconds, '1/s', (ROTATIONS_GOAL * looks) / rounds),
  ];
}

interface Fleet {
  readonly residentMiB: number;
  readonly looksASecond: number;
}

/** Measures each fleet size in its own process, so that one size's memory does not count for the next. */
function fleets(): BenchRow[] {
  return [10, 100, 1_000].flatMap((clusters): BenchRow[] => {
    const program = fileURLToPath(import.meta.url);
    const { status, stdout, stderr } = spawnSync(process.execPath, ['--expose-gc', program, String(clusters)], {
      encoding: 'utf8',
    });
    if (status !== 0) throw new Error(`the fleet of ${clusters} ended with ${status}: ${stderr}`);
    const { residentMiB, looksASecond } = JSON.parse(stdout) as Fleet;
    const name = `${clusters} clusters of 3+1 under one process`;
    const memory = { value: residentMiB, unit: 'MiB', reference: MEMORY_GOAL, ratio: residentMiB / MEMORY_GOAL };
    return [
      { name: `resident memory, ${name}`, ...memory },
      { name: `reconciles, ${name}`, value: looksASecond, unit: '1/s', reference: looksASecond, ratio: 1 },
    ];
  });
}

/** Observes every cluster in turn. The clusters share CAs and configs, but each has its own state. */
async function fleet(clusters: number): Promise<Fleet> {
  const mint = await createMint(2);
  const all = Array.from({ length: clusters }, (_, index) =>
    createFleetCluster({ seed: index + 1, controlPlanes: 3, workers: 1, targets: ['talos'], mint }),
  );
  const before = process.cpuUsage();
  let looks = 0;
  for (let round = 0; round < LOOKS_EACH; round += 1) {
    for (const cluster of all) {
      await cluster.step();
      looks += 1;
    }
  }
  const used = process.cpuUsage(before);
  globalThis.gc?.();
  const residentMiB = Math.round(process.memoryUsage().rss / 2 ** 20);
  return { residentMiB, looksASecond: Math.round(looks / ((used.user + used.system) / 1e6)) };
}

const [, program, size] = process.argv;
if (program === fileURLToPath(import.meta.url)) {
  process.stdout.write(JSON.stringify(await fleet(Number(size))));
}
