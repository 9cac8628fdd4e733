import { parseArgs } from 'node:util';
import { hunt } from './mutants/hunt.ts';
import { MUTANTS } from './mutants/index.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seed: { type: 'string', default: '1' },
    /** How many seconds of CPU time the search gets to find each planted bug. */
    seconds: { type: 'string', default: '300' },
    /** Has no effect, because a run that detects a planted bug is always repeated without the bug. */
    sound: { type: 'boolean', default: false },
  },
});
const [seed, seconds] = [Number(values.seed), Number(values.seconds)];
if (!Number.isInteger(seed) || !Number.isInteger(seconds) || seconds < 1)
  throw new Error('--seed and --seconds must be whole numbers, and --seconds at least 1');
const [pattern = ''] = positionals;
const chosen = MUTANTS.filter(({ name }) => new RegExp(pattern).test(name));
if (chosen.length === 0) throw new Error(`no planted bug matches "${pattern}"`);

const survivors = [];
for (const mutant of chosen) {
  const found = await hunt(mutant, seed, seconds);
  if (found === undefined) survivors.push(mutant);
  const verdict = found ? `found in ${found.seconds} s, at seed ${found.seed}` : `SURVIVES ${seconds} s`;
  process.stdout.write(`${mutant.name}: ${verdict}\n${found ? `  ${found.failure.slice(0, 200)}\n` : ''}`);
}
const grave = survivors.filter(({ loses }) => loses !== undefined).length;
process.stdout.write(
  `${chosen.length - survivors.length} of ${chosen.length} found; ${grave} survivors lose quorum, data or a secret\n`,
);
process.exitCode = grave === 0 && survivors.length <= chosen.length / 10 ? 0 : 1;
