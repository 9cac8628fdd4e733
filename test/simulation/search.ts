import { readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import type { CaTarget } from '../../api/v1alpha1/index.ts';
import { createMint, type Mint } from '../../internal/simulator/index.ts';
import { aimedAtAborts, aimedAtKeys, aimedAtLeaks, aimedAtRestarts } from './aimed-scenarios.ts';
import { aimedAtConfigs } from './bad-config-scenarios.ts';
import { checkersFor, type RunResult, recoveryFaults, run, type Scenario, singleFaults } from './harness/index.ts';
import { keySwarm } from './key-scenarios.ts';
import { type Failure, KNOWN_LIMITS } from './known-limits.ts';
import { nodeSwarm } from './node-scenarios.ts';
import { rotationSwarm } from './rotation-scenarios.ts';
import { plain, shortened, swarm, TARGET_SETS, TOPOLOGIES } from './scenarios.ts';
import { shrink } from './shrink.ts';
import { storyOf } from './story.ts';
import { limitOf, Tally } from './tally.ts';
import { failuresOf } from './verdict.ts';
import { neededRebootsSwarm, nextTalosSwarm } from './version-scenarios.ts';

const SWARMS: Readonly<Record<string, (seed: number) => Scenario>> = {
  ca: swarm,
  keys: keySwarm,
  combined: rotationSwarm,
  'talos-1.15': nextTalosSwarm,
  'reboots-needed': neededRebootsSwarm,
  nodes: nodeSwarm,
  'aimed-restarts': aimedAtRestarts,
  'aimed-aborts': aimedAtAborts,
  'aimed-keys': aimedAtKeys,
  'aimed-leaks': aimedAtLeaks,
  'aimed-configs': aimedAtConfigs,
};

/** The relative share of the search that each scenario type gets. Unlisted types get 1. */
const SHARES: Readonly<Record<string, number>> = { 'aimed-restarts': 4, 'aimed-aborts': 2 };

// Journeys (random sequences of user actions) have a separate search, with its own options and cluster.
if (process.argv.slice(2).some((each) => /^(--journey|(--type=)?(controller-)?(config-)?journeys)$/.test(each))) {
  await import('./journeys/search.ts');
  process.exit();
}

if (process.argv.slice(2).some((each) => /^(--|--type=)?applications$/.test(each))) {
  await import('./applications/search.ts');
  process.exit();
}

/**
 * Searches for a run that violates an invariant. `kill-mutants.ts` tests that the search finds planted bugs. See
 * `docs/development/fault-search.md`.
 */
const { values } = parseArgs({
  options: {
    seed: { type: 'string', default: '1' },
    seconds: { type: 'string', default: '30' },
    /** Ends after this many runs, if the time is not over first. */
    runs: { type: 'string', default: 'Infinity' },
    /** Runs one scenario, given in the form that a failed run prints. */
    scenario: { type: 'string' },
    /** A file with a list of scenarios to run. */
    scenarios: { type: 'string' },
    shrink: { type: 'string', default: 'yes' },
    /** Every call and outcome of one topology and target set, as in `3+0:etcd,talos`. */
    enumerate: { type: 'string' },
    /** The types of random scenario to generate, separated by commas. */
    type: { type: 'string', default: Object.keys(SWARMS).join() },
    /** Uses short delays, so that each rotation takes a fifth of the reconciles. */
    short: { type: 'boolean', default: false },
    /** Runs every cluster size with every set of targets, without injecting faults. */
    free: { type: 'boolean', default: false },
    /** Runs only one in this many plans of an enumeration. */
    every: { type: 'string', default: '1' },
    /** Checks only the invariant with this label, so that no other one ends the run first. */
    invariant: { type: 'string' },
    lines: { type: 'string', default: '60' },
    stop: { type: 'string', default: '1' },
    verbose: { type: 'boolean', default: false },
  },
});

const endsAt = performance.now() + Number(values.seconds) * 1_000;
const mint = await createMint(2);
const totals = { runs: 0, fired: 0, looks: 0, helped: 0 };
// A replay fails on a known limit too, and so prints its story.
const limits = values.scenario === undefined ? KNOWN_LIMITS : {};
const tally = new Tally(limits);

for await (const scenario of scenarios(mint)) {
  if (performance.now() > endsAt && values.scenario === undefined) {
    say('time is over');
    break;
  }
  await judge(scenario);
  if (tally.failed >= Number(values.stop) || totals.runs >= Number(values.runs)) break;
}
for (const line of tally.lines()) say(line);
say(
  `${totals.runs} runs, ${totals.fired} faults fired, ${totals.looks} looks, ${totals.helped} with the operator's help, ${tally.failed} failed, ${Math.round(process.cpuUsage().user / 1_000)} ms of processor time`,
);
process.exitCode = tally.failed === 0 ? 0 : 1;

async function* scenarios(stock: Mint): AsyncGenerator<Scenario> {
  if (values.scenario !== undefined) yield JSON.parse(values.scenario) as Scenario;
  else if (values.scenarios !== undefined) yield* JSON.parse(readFileSync(values.scenarios, 'utf8')) as Scenario[];
  else if (values.free) {
    for (const topology of TOPOLOGIES) for (const targets of TARGET_SETS) yield plain(topology, targets);
  } else if (values.enumerate !== undefined) {
    const [topology = '1+0', targets = 'talos'] = values.enumerate.split(':');
    const base = plain(topology, targets.split(',') as CaTarget[], Number(values.seed));
    const { calls } = await run(base, { mint: stock, checkers: [] });
    const plans = [...singleFaults(calls), ...recoveryFaults(calls)];
    for (const [index, faults] of plans.entries()) {
      if (index % Number(values.every) === Number(values.seed) % Number(values.every)) yield { ...base, faults };
    }
  } else yield* randomScenarios();
}

/**
 * Yields random scenarios for ever, each of the scenario type that has done the least work so far. Work is counted in
 * reconciles instead of time, so the order is the same on any host.
 */
function* randomScenarios(): Generator<Scenario> {
  const swarms = values.type.split(',').map((type) => {
    const draw = SWARMS[type];
    if (draw === undefined) throw new Error(`--type: found "${type}"; expected ${Object.keys(SWARMS).join(', ')}`);
    return { draw, share: SHARES[type] ?? 1, seed: Number(values.seed), work: 0 };
  });
  for (;;) {
    const next = swarms.reduce((least, each) => (each.work < least.work ? each : least));
    const [scenario, looks] = [next.draw(next.seed), totals.looks];
    yield values.short ? shortened(scenario) : scenario;
    next.seed += 1;
    next.work += ((totals.looks - looks) * (scenario.controlPlanes + scenario.workers)) / next.share;
  }
}

async function judge(scenario: Scenario): Promise<void> {
  const began = process.cpuUsage().user;
  const result = await attempt(scenario);
  const tookMs = Math.round((process.cpuUsage().user - began) / 1_000);
  if (values.verbose) say(`seed ${scenario.seed}: ${briefly(result)}, ${tookMs} ms`);
  totals.runs += 1;
  totals.fired += result.fired.length + result.firedViews.size;
  totals.looks += result.looks;
  totals.helped += result.helped === undefined ? 0 : 1;
  if (values.free)
    say(`${scenario.controlPlanes}+${scenario.workers} ${scenario.targets.join(',')}: ${briefly(result)}`);
  if (tally.add(scenario.seed, failuresIn(scenario, result)).length === 0) return;
  const small =
    values.scenario === undefined && values.shrink === 'yes'
      ? await shrink(scenario, result, attempt, kindOf)
      : { scenario, result };
  say(storyOf(small.scenario, small.result, { lines: Number(values.lines) }));
}

function failuresIn(scenario: Scenario, result: RunResult): Failure[] {
  const texts = failuresOf(scenario, result).filter(isSelected);
  return texts.map((text) => ({ text, scenario, result }));
}

/** The label of a run's first failure that is no known limit. */
function kindOf(scenario: Scenario, result: RunResult): string | undefined {
  const failure = failuresIn(scenario, result).find((each) => limitOf(limits, each) === undefined);
  return failure?.text.split(' ')[0];
}

function attempt(scenario: Scenario): Promise<RunResult> {
  const checkers = checkersFor(scenario).filter((make) => isSelected(make().property));
  return run(scenario, { mint, checkers });
}

/** Whether `--invariant` selects this property name or failure message. Both start with labels such as `S7`. */
function isSelected(text: string): boolean {
  return values.invariant === undefined || text.split(' ', 2).includes(values.invariant);
}

function briefly({ end, looks, calls, took, hash, helped }: RunResult): string {
  return `${end}${helped === undefined ? '' : `, ${helped}`}, ${Math.round(took / 1_000)} s, ${calls.length} calls, ${looks} looks, hash ${hash}`;
}

function say(text: string): void {
  process.stdout.write(`${text}\n`);
}
