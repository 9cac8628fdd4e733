import { join, resolve } from 'node:path';
import type { KeyAlgorithm } from '../../../pkg/pki/index.ts';
import { aBundleOf, aLabOn } from '../../builders/key-types.ts';
import { builtIchor } from '../../support/built-ichor.ts';
import { folderOf } from '../../support/folder.ts';
import { countOption, readOptions } from '../../support/options.ts';
import { run } from '../../support/run.ts';

const USAGE = `usage: node test/bench/key-types/main.ts [--control-planes 3] [--workers 1] [--rounds 3] [--baseline ICHOR_JS]

Rotates all nine secrets of a new lab with the usual keys, with P-384 CAs and with an ML-DSA-65 Talos CA, and prints the
median processor time of the CLI, user and system. With --baseline, another build of ichor also rotates the usual keys.
The rotations of a round run at the same time, so that a busy host slows them alike.
`;

const { values } = readOptions(USAGE, {
  options: {
    'control-planes': { type: 'string', default: '3' },
    workers: { type: 'string', default: '1' },
    rounds: { type: 'string', default: '3' },
    baseline: { type: 'string' },
  },
});

const controlPlanes = countOption('control-planes', values['control-planes'], [1, 9]);
const workers = countOption('workers', values.workers, [0, 20]);
const roundCount = countOption('rounds', values.rounds, [1, 99]);

interface Row {
  readonly name: string;
  readonly algorithm: KeyAlgorithm;
  readonly program: string;
}

const ROTATE = 'cluster rotate --all --yes --follow --settle 1s';
const REPORT_USAGE = `data:text/javascript,process.on('exit', () => {
  const { user, system } = process.cpuUsage();
  process.stderr.write('cpu=' + (user + system));
});`;

async function cpuSeconds({ algorithm, program }: Row): Promise<number> {
  await using home = await folderOf({});
  const directory = join(home.path, 'lab');
  await using _lab = await aLabOn(await aBundleOf(algorithm), directory, controlPlanes, workers);
  const args = ['--import', REPORT_USAGE, program, ...ROTATE.split(' '), '--dir', directory];
  const { code, stderr } = await run(process.execPath, args, { env: { HOME: home.path }, timeoutMs: 1_800_000 });
  if (code !== 0) throw new Error(`the rotation of ${algorithm} failed:\n${stderr}`);
  return Number(/cpu=(\d+)$/.exec(stderr)?.[1]) / 1e6;
}

const program = await builtIchor();
const rows: readonly Row[] = [
  { name: 'usual keys', algorithm: 'ed25519', program },
  { name: 'P-384', algorithm: 'ecdsa-p384', program },
  { name: 'ML-DSA-65', algorithm: 'ml-dsa-65', program },
  ...(values.baseline === undefined
    ? []
    : [{ name: 'baseline', algorithm: 'ed25519', program: resolve(values.baseline) } as const]),
];
const rounds: number[][] = [];
while (rounds.length < roundCount) rounds.push(await Promise.all(rows.map(cpuSeconds)));

const timesOf = (row: number): number[] => rounds.map((round) => round[row] ?? Number.NaN);
const medianOf = (row: number): number => timesOf(row).sort((a, b) => a - b)[rounds.length >> 1] ?? Number.NaN;
for (const [row, { name }] of rows.entries()) {
  const each = timesOf(row).map((seconds) => seconds.toFixed(2));
  const ratio = (medianOf(row) / medianOf(0)).toFixed(2);
  process.stdout.write(`${name.padEnd(11)} ${medianOf(row).toFixed(2)} s  ${ratio} of usual  (${each.join(', ')})\n`);
}
