import '../../support/setup.ts';
import { parseArgs } from 'node:util';
import { Tally } from '../tally.ts';
import { badConfigJourneyOf } from './bad-config.ts';
import { journeyOf } from './draw.ts';
import type { Journey } from './journey.ts';
import { failuresOf, LIMITS } from './limits.ts';
import { shrink } from './shrink.ts';
import { reportOf, travel } from './travel.ts';

/** The options of `npm run search -- --type journeys`. See `docs/development/fault-search.md`. */
const { values } = parseArgs({
  options: {
    type: { type: 'string', default: 'journeys' },
    /** The first seed, or a comma-separated list of the exact seeds to run. */
    seed: { type: 'string', default: '1' },
    seconds: { type: 'string', default: '30' },
    runs: { type: 'string', default: 'Infinity' },
    /** A single journey to replay, as the JSON that a failure report prints. */
    journey: { type: 'string' },
    shrink: { type: 'string', default: 'yes' },
    /** How many lines of each command's output a failure shows. */
    lines: { type: 'string', default: '8' },
    /** Ends after this many failures. */
    stop: { type: 'string', default: '1' },
    verbose: { type: 'boolean', default: false },
  },
});

const say = (text: string): boolean => process.stdout.write(`${text}\n`);
const endsAt = performance.now() + Number(values.seconds) * 1_000;
const seeds = values.seed.split(',').map(Number);
const mostRuns = values.journey ? 1 : seeds.length > 1 ? seeds.length : Number(values.runs);
const store = values.type.startsWith('controller-') ? 'controller' : undefined;
const draw = values.type.endsWith('config-journeys') ? badConfigJourneyOf : journeyOf;
// A replay fails on a known limit too, and so prints its story.
const tally = new Tally(values.journey ? {} : LIMITS);
let runs = 0;
const decisions = { choice: 0, restore: 0 };

while (runs < mostRuns && tally.failed < Number(values.stop) && performance.now() < endsAt) {
  const journey: Journey = values.journey
    ? JSON.parse(values.journey)
    : draw(seeds[runs] ?? Number(seeds[0]) + runs, store);
  const outcome = await travel(journey);
  runs += 1;
  if (outcome.decision !== undefined) decisions[outcome.decision] += 1;
  if (values.verbose) say(`${Math.round(process.cpuUsage().user / 1_000)} ms`);
  if (tally.add(journey.seed, failuresOf(journey, outcome)).length > 0) {
    const small = values.shrink === 'yes' && !values.journey ? await shrink(journey, outcome) : { journey, outcome };
    say(reportOf(small.journey, small.outcome, Number(values.lines)));
  } else if (values.verbose) say(reportOf(journey, outcome, Number(values.lines)));
}
for (const line of tally.lines()) say(line);
say(
  `${runs} journeys, ${tally.failed} failed, ${decisions.choice} ended at a choice, ${decisions.restore} at a restore, ${Math.round(process.cpuUsage().user / 1_000)} ms of processor time`,
);
process.exitCode = tally.failed === 0 ? 0 : 1;
