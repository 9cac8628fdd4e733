import '../../../support/setup.ts';
import { parseArgs } from 'node:util';
import { run } from '../run.ts';
import { nextRecord, worseThan } from './result.ts';
import { CORPUS, readResults, record } from './stored.ts';

/** `npm run corpus -- [WORD...]` runs the scenarios whose names contain one of the words, or else all. */
const { values, positionals: words } = parseArgs({
  allowPositionals: true,
  options: {
    /** Records the results that are new or better. */
    record: { type: 'boolean', default: false },
    /** Records the worse ones too. */
    'record-worse': { type: 'boolean', default: false },
    /** Prints the story and the result of each run. */
    verbose: { type: 'boolean', default: false },
  },
});

const say = (text: string): boolean => process.stdout.write(`${text}\n`);
const unknown = words.find((word) => !CORPUS.keys().some((name) => name.includes(word)));
if (unknown !== undefined) {
  process.stderr.write(`No scenario has "${unknown}" in its name.\n`);
  process.exit(2);
}

const counts = { same: 0, better: 0, worse: 0, new: 0 };
for (const [name, scenario] of CORPUS) {
  if (words.length > 0 && !words.some((word) => name.includes(word))) continue;
  const { result, story } = await run(scenario);
  if (values.verbose) say([`--- ${JSON.stringify(scenario)}`, ...story, JSON.stringify(result)].join('\n'));
  const recorded = readResults().get(name);
  const [losses, gains] = recorded ? [worseThan(recorded, result), worseThan(result, recorded)] : [[], []];
  const verdict = !recorded ? 'new' : losses.length > 0 ? 'worse' : gains.length > 0 ? 'better' : 'same';
  counts[verdict] += 1;
  say(`${verdict.padEnd(6)} ${name}`);
  for (const loss of losses) say(`         now: ${loss}`);
  for (const gain of gains) say(`         before: ${gain}`);
  if (verdict === 'same') continue;
  if (values['record-worse'] || (values.record && verdict !== 'worse'))
    record(name, recorded ? nextRecord(recorded, result) : result);
  else if (verdict !== 'better') process.exitCode = 1;
}
say(`${counts.same} same, ${counts.better} better, ${counts.worse} worse, ${counts.new} new`);
if (counts.worse > 0)
  say('To keep a worse result, use --record-worse, and give the reason in the commit and the changelog.');
