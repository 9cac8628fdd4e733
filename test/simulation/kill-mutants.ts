import { parseArgs } from 'node:util';
import { violationBy } from './kill.ts';
import { MUTANTS } from './mutants/index.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  /** Also runs each mutant's scenarios on the unchanged code. A run that fails anyway proves nothing. */
  options: { sound: { type: 'boolean', default: false } },
});
const [pattern = ''] = positionals;
const chosen = MUTANTS.filter(({ invariant, name }) => new RegExp(pattern).test(`${invariant} ${name}`));
if (chosen.length === 0) throw new Error(`no mutant matches "${pattern}"`);

let killed = 0;
for (const mutant of chosen) {
  const anyway = values.sound ? await violationBy({ ...mutant, edits: [] }) : undefined;
  const violation = anyway ?? (await violationBy(mutant));
  let verdict = violation === undefined ? 'SURVIVES' : 'killed';
  if (anyway !== undefined) verdict = 'FAILS UNCHANGED';
  if (verdict === 'killed') killed += 1;
  process.stdout.write(`${verdict} [${mutant.invariant}] ${mutant.name}: ${violation?.slice(0, 160) ?? ''}\n`);
}
process.stdout.write(`${killed} of ${chosen.length} mutants killed\n`);
process.exitCode = killed === chosen.length ? 0 : 1;
