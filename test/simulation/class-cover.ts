import { CA_TARGETS, TARGETS } from '../../api/v1alpha1/index.ts';
import type { Mint } from '../../internal/simulator/index.ts';
import type { Aim, CallClass } from './harness/call-classes.ts';
import { checkersFor, type RunResult, run, type Scenario } from './harness/index.ts';
import { keyRotation } from './key-scenarios.ts';
import { type Outcome, outcomesOf } from './ports/index.ts';
import { rotation } from './rotation-scenarios.ts';
import { brisk } from './scenarios.ts';

/** The kind of rotation to inject faults into. With `abort`, faults are injected only during the rollback. */
export type Subject = 'ca' | 'keys' | 'combined' | 'abort';

/** The share of the fault plans that one process runs. */
export interface Shard {
  readonly index: number;
  readonly of: number;
}

/** One run of `coverClasses`. Its scenario lists the faults that fired, and reproduces the run. */
export interface Covered {
  readonly scenario: Scenario;
  readonly result: RunResult;
}

/** How many calls must pass between two faults in the same stage, so that Ichor has recovered from the first. */
const CALLS_BETWEEN_FAULTS = 30;

/**
 * When fault injection stops. It is this late because each of a run's dozen faults may freeze Ichor for ten minutes.
 */
const FAULTS_END_MS = 14_400_000;

/**
 * Injects every kind of fault once into every class of call (the calls that the same code makes in one stage) of a
 * fault-free run. It repeats the run until all faults are injected, and throws if a class no longer occurs.
 */
export async function* coverClasses(
  { subject, topology }: { readonly subject: Subject; readonly topology: string },
  { mint, seed, shard }: { readonly mint: Mint; readonly seed: number; readonly shard: Shard },
): AsyncGenerator<Covered> {
  const base = { ...(await scenarioOf(subject, topology, mint)), seed, faultsEndMs: FAULTS_END_MS };
  const open = await outcomesByClass(base, {
    mint,
    shard,
    isMeant: ({ isAborting }) => isAborting || subject !== 'abort',
  });
  while (open.size > 0) {
    const result = await run(base, { mint, checkers: checkersFor(base), aim: takeFrom(open) });
    if (result.fired.length === 0) throw new Error(`no call of these classes was made: ${[...open.keys()].join('; ')}`);
    yield { scenario: { ...base, faults: result.fired }, result };
  }
}

async function scenarioOf(subject: Subject, topology: string, mint: Mint): Promise<Scenario> {
  if (subject === 'ca') return brisk(topology, CA_TARGETS);
  if (subject === 'keys') return keyRotation(topology);
  const combined = rotation(topology, TARGETS, { compromised: true });
  if (subject === 'combined') return combined;
  // Run once to find the time of the hand-off, and abort just before it, when the rollback has the most to undo.
  const { world } = await run(combined, { mint, checkers: [] });
  const at = world.lines.find(({ what }) => what.startsWith('AwaitingCredentials'))?.at ?? 0;
  return { ...combined, happenings: [{ at: at - 3_000, what: 'delete' }] };
}

function keyOf({ stage, name }: CallClass): string {
  return `${stage} ${name}`;
}

async function outcomesByClass(
  base: Scenario,
  { mint, shard, isMeant }: { readonly mint: Mint; readonly shard: Shard; isMeant(call: CallClass): boolean },
): Promise<Map<string, Outcome[]>> {
  const classes = new Map<string, CallClass>();
  await run(base, { mint, checkers: [], aim: (call) => void (isMeant(call) && classes.set(keyOf(call), call)) });
  const pairs = [...classes].flatMap(([key, { call }]) => outcomesOf(call).map((outcome) => ({ key, outcome })));
  const mine = Map.groupBy(
    pairs.filter((_, index) => index % shard.of === shard.index),
    ({ key }) => key,
  );
  return new Map([...mine].map(([key, each]) => [key, each.map(({ outcome }) => outcome)]));
}

function takeFrom(open: Map<string, Outcome[]>): Aim {
  let last: { readonly stage: string; calls: number } | undefined;
  return (call) => {
    if (last?.stage === call.stage && last.calls++ < CALLS_BETWEEN_FAULTS) return undefined;
    const outcomes = open.get(keyOf(call));
    if (outcomes === undefined) return undefined;
    if (outcomes.length === 1) open.delete(keyOf(call));
    last = { stage: call.stage, calls: 0 };
    return outcomes.pop();
  };
}
