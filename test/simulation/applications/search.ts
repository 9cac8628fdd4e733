import '../../support/setup.ts';
import { parseArgs } from 'node:util';
import { limitOf, Tally } from '../tally.ts';
import { withDatabases } from './databases.ts';
import { fullScenarioOf } from './full-clusters.ts';
import { LIMITS } from './limits.ts';
import { isSafetyRule } from './rules.ts';
import { type Finding, run } from './run.ts';
import { type Scenario, scenarioOf } from './scenario.ts';
import { shrink } from './shrink.ts';

/** The options of `npm run search -- --type applications`. See `docs/development/fault-search.md`. */
const { values } = parseArgs({
  options: {
    type: { type: 'string' },
    /** The first seed, or a comma-separated list of the exact seeds to run. */
    seed: { type: 'string', default: '1' },
    /** Defaults to 30, unless the number of runs is given. */
    seconds: { type: 'string' },
    runs: { type: 'string', default: 'Infinity' },
    /** A single scenario to replay, as the JSON that a failure prints. */
    applications: { type: 'string' },
    shrink: { type: 'string', default: 'yes' },
    /** Ignored, so that the same options serve every search. */
    lines: { type: 'string' },
    /** Ends after this many failed runs. */
    stop: { type: 'string', default: '1' },
    /** Prints the story of every run. A single run always does. */
    verbose: { type: 'boolean', default: false },
  },
});

const say = (text: string): boolean => process.stdout.write(`${text}\n`);
const seeds = values.seed.split(',').map(Number);
const mostRuns = values.applications ? 1 : seeds.length > 1 ? seeds.length : Number(values.runs);
const endsAt = performance.now() + Number(values.seconds ?? (mostRuns === Infinity ? 30 : Infinity)) * 1_000;
const draw = (seed: number): Scenario => (seed % 5 === 0 ? fullScenarioOf(seed) : withDatabases(scenarioOf(seed)));
const replayOf = (scenario: Scenario): string => `npm run search -- --applications '${JSON.stringify(scenario)}'`;
// A replay fails on every rule, and even on a known limit.
const isFatal = ({ rule }: Finding): boolean => values.applications !== undefined || isSafetyRule(rule);
const tally = new Tally<Finding>(values.applications ? {} : LIMITS);
/** For each rule, the seeds that broke it, and those of them that failed for it. */
const broken = new Map<string, { readonly all: Set<number>; readonly unknown: Set<number> }>();
const counts = { rebooted: 0, scripted: 0, compared: 0 };
let runs = 0;

while (runs < mostRuns && tally.failed < Number(values.stop) && performance.now() < endsAt) {
  const scenario: Scenario = values.applications
    ? JSON.parse(values.applications)
    : draw(seeds[runs] ?? seeds[0] + runs);
  const { failures, story, didScriptEnd } = await run(scenario);
  runs += 1;
  if (values.verbose || mostRuns === 1) say([`--- ${JSON.stringify(scenario)}`, ...story].join('\n'));
  const unknown = tally.add(scenario.seed, failures.filter(isFatal));
  const notes = failures.filter((each) => !isFatal(each));
  for (const { rule, message } of notes) say(`note, seed ${scenario.seed}: ${rule}: ${message}`);
  if (notes.length > 0) say(replayOf(scenario));
  counts.rebooted += Number(story.some((line) => line.includes(': rebooting ')));
  counts.scripted += Number(didScriptEnd !== undefined);
  counts.compared += Number(didScriptEnd === true);
  for (const failure of failures) {
    if (!broken.has(failure.rule)) broken.set(failure.rule, { all: new Set(), unknown: new Set() });
    broken.get(failure.rule).all.add(scenario.seed);
    if (unknown.includes(failure)) broken.get(failure.rule).unknown.add(scenario.seed);
  }
  if (unknown.length === 0) continue;
  for (const { rule, message } of unknown) say(`seed ${scenario.seed}: ${rule}: ${message}`);
  const isAlike = (each: Finding): boolean => each.rule === unknown[0].rule && limitOf(LIMITS, each) === undefined;
  const small = values.shrink === 'yes' && mostRuns > 1 ? await shrink(scenario, isAlike) : scenario;
  say(replayOf(small));
}
for (const line of tally.lines()) say(line);
for (const [rule, { all, unknown }] of [...broken].sort(([a], [b]) => a.localeCompare(b)))
  say(`${all.size} × ${rule}, ${unknown.size} failed${unknown.size > 0 ? ` (seed ${[...unknown].join(', ')})` : ''}`);
say(`${counts.rebooted} runs rebooted a node. The script ran for ${counts.scripted}, and ended in ${counts.compared}`);
say(`${runs} runs, ${tally.failed} failed, ${Math.round(process.cpuUsage().user / 1_000)} ms of processor time`);
process.exitCode = tally.failed === 0 ? 0 : 1;
// The caller exits at once, which would cut off what a pipe has not taken yet.
await new Promise((resolve) => process.stdout.write('', resolve));
