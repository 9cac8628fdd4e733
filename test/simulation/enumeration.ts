import { type CaTarget, TARGETS } from '../../api/v1alpha1/index.ts';
import { BRISK, createRandom, type Mint } from '../../internal/simulator/index.ts';
import type { Shard, Subject } from './class-cover.ts';
import {
  type Happening,
  pairsOfFaults,
  type RunResult,
  recoveryFaults,
  run,
  type Scenario,
  singleFaults,
} from './harness/index.ts';
import { keyRotation } from './key-scenarios.ts';
import type { Fault } from './ports/index.ts';
import { rotation } from './rotation-scenarios.ts';
import { OTHER_TARGET_SETS, plain, TARGET_SETS } from './scenarios.ts';

/** One group of fault plans in an enumeration. */
export interface Part {
  readonly topology: string;
  /** The fraction of this group's fault plans to run, from 0 to 1. The random seed selects which ones. */
  readonly share: number;
  /**
   * - `calls`: every outcome of every call of a CA rotation, and crashes during the recovery.
   * - `reboots`: two faults at two reboots.
   * - `keys`: every outcome of every call of a key rotation.
   * - `combined`: the same for a rotation of all nine secrets after a leak.
   * - `reverts`: an older config on one node, at every moment of a key rotation.
   * - `aborts`: the deletion of a combined rotation, at every moment until that is too late.
   * - `classes`: every outcome of one call of each class in each stage of `subject`.
   */
  readonly of: 'classes' | 'calls' | 'reboots' | 'keys' | 'combined' | 'reverts' | 'aborts';
  readonly subject?: Subject;
  readonly targets?: readonly (readonly CaTarget[])[];
  /** Whether the remaining plans of this part may be skipped when time runs out. */
  readonly mayEndEarly?: true;
}

/**
 * The default fault plans, which the nightly tests run: faults at every class of call in every stage, and samples of
 * the aborts, config reverts and reboot faults.
 */
export const SELECTION: readonly Part[] = [
  { topology: '3+1', share: 1, of: 'classes', subject: 'combined' },
  { topology: '1+1', share: 1, of: 'classes', subject: 'combined' },
  { topology: '3+1', share: 1, of: 'classes', subject: 'abort' },
  { topology: '3+1', share: 1, of: 'classes', subject: 'ca' },
  { topology: '3+0', share: 1, of: 'classes', subject: 'keys' },
  { topology: '1+1', share: 1, of: 'aborts' },
  { topology: '3+1', share: 0.25, of: 'aborts' },
  { topology: '3+0', share: 0.1, of: 'reverts' },
  { topology: '3+0', share: 0.02, of: 'reboots', targets: [['etcd']] },
];

/** The fault plans of `--complete`: every single fault at every call. They take hours. */
export const COMPLETE: readonly Part[] = [
  { topology: '1+0', share: 1, of: 'calls' },
  { topology: '3+0', share: 1, of: 'calls' },
  { topology: '3+0', share: 1, of: 'reboots', targets: [['etcd']] },
  { topology: '1+0', share: 1, of: 'keys' },
  { topology: '3+0', share: 1, of: 'keys' },
  { topology: '3+0', share: 1, of: 'reverts' },
  { topology: '1+1', share: 1, of: 'combined' },
  { topology: '1+1', share: 1, of: 'aborts' },
  { topology: '3+1', share: 1, of: 'aborts' },
  { topology: '3+1', share: 0.25, of: 'combined', mayEndEarly: true },
  { topology: '3+2', share: 0.5, of: 'calls', mayEndEarly: true },
];

/** Every plan for every topology. This takes hours of processor time, so a release runs only some of it. */
const EVERYTHING: readonly Part[] = [
  ...['1+0', '1+1', '3+0', '3+2', '5+0'].map((topology): Part => ({ topology, share: 1, of: 'calls' })),
  ...['3+0', '3+2', '5+0'].map((topology): Part => ({ topology, share: 1, of: 'reboots', targets: [['etcd']] })),
  ...['1+0', '3+0'].map((topology): Part => ({ topology, share: 1, of: 'keys' })),
  { topology: '3+0', share: 1, of: 'reverts' },
  { topology: '3+2', share: 1, of: 'combined' },
  { topology: '3+2', share: 1, of: 'aborts' },
];

/** The sets of CAs to rotate for each value of `--target-sets`: those tested for a release, the others, or both. */
const SETS: Readonly<Record<string, readonly (readonly CaTarget[])[]>> = {
  usual: TARGET_SETS,
  other: OTHER_TARGET_SETS,
  every: [...TARGET_SETS, ...OTHER_TARGET_SETS],
};

/** The groups of fault plans for cluster sizes such as `1+1,5+0`. Defaults to those that a release requires. */
export function partsOf(topologies: string | undefined, sets = 'usual'): readonly Part[] {
  const targets = SETS[sets];
  if (targets === undefined)
    throw new Error(`--target-sets: found "${sets}"; expected one of ${Object.keys(SETS).join(', ')}`);
  if (topologies === undefined) {
    if (sets !== 'usual') throw new Error(`--target-sets ${sets} needs --topology, as in --topology 1+1,3+0`);
    return COMPLETE;
  }
  return topologies.split(',').flatMap((topology) => {
    const parts = EVERYTHING.filter((part) => part.topology === topology);
    if (parts.length > 0) return parts.map((part) => ({ targets, ...part }));
    const known = [...new Set(EVERYTHING.map((part) => part.topology))].join(', ');
    throw new Error(`--topology: found "${topology}"; expected some of ${known}`);
  });
}

/** Reduces each group of fault plans to the fraction `share` of its plans. */
export function shareOf(parts: readonly Part[], share: number): readonly Part[] {
  return parts.map((part) => ({ ...part, share: part.share * share }));
}

/** The shortest settle times that the checkers support. An enumeration tests the order of events, not durations. */
const SHORT = { timing: BRISK, settings: { aggregatorSettleMs: 20_000, authenticationWatchMs: 20_000 } };

/** Yields a scenario for each fault plan in `parts` that belongs to this shard. The same seed gives the same plans. */
export async function* enumeration(
  parts: readonly Part[],
  options: { readonly mint: Mint; readonly seed: number; readonly shard: Shard },
): AsyncGenerator<Scenario> {
  const { mint, seed, shard } = options;
  let count = 0;
  for (const part of parts) {
    for (const short of scenariosOf(part, seed)) {
      const random = createRandom(seed, `share/${part.topology}/${short.targets.join()}/${part.of}`);
      for (const plan of plansOf(part, await run(short, { mint, checkers: [] }))) {
        if (!random.chance(part.share)) continue;
        if (count % shard.of === shard.index) yield { ...short, ...plan };
        count += 1;
      }
    }
  }
}

function scenariosOf({ topology, of, targets = TARGET_SETS }: Part, seed: number): Scenario[] {
  if (of === 'keys' || of === 'reverts') return [{ ...keyRotation(topology), seed }];
  if (of === 'combined' || of === 'aborts') return [{ ...rotation(topology, TARGETS, { compromised: true }), seed }];
  return targets.map((each) => ({ ...plain(topology, each, seed), ...SHORT }));
}

function plansOf(part: Part, { calls, took, world }: RunResult): Pick<Scenario, 'faults' | 'happenings'>[] {
  if (part.of === 'reverts') return revertsDuring(took).map((revert) => ({ happenings: [revert] }));
  if (part.of === 'aborts') {
    const untilMs = world.lines.find(({ what }) => what.startsWith('Issuing'))?.at ?? 0;
    return momentsUntil(untilMs, ABORT_EVERY_MS).map((at) => ({ happenings: [{ at, what: 'delete' }] }));
  }
  return faultsOf(part, calls).map((faults) => ({ faults }));
}

/** The interval between the times at which a config revert is tried. It is shorter than an API server restart. */
const REVERT_EVERY_MS = 3_000;
const ABORT_EVERY_MS = 1_000;

function momentsUntil(endMs: number, everyMs: number): number[] {
  return Array.from({ length: endMs / everyMs }, (_, index) => (index + 1) * everyMs);
}

/**
 * The config reverts to try throughout a rotation, on the first and last of three control planes. Going back 9 configs
 * restores the one from before the rotation.
 */
function revertsDuring(tookMs: number): Happening[] {
  const kinds = ['cp1', 'cp3'].flatMap((machine) =>
    [1, 2, 9].flatMap((steps) => [false, true].map((writes) => ({ what: 'revert', machine, steps, writes }) as const)),
  );
  return momentsUntil(tookMs, REVERT_EVERY_MS).flatMap((at) => kinds.map((kind) => ({ at, ...kind })));
}

function faultsOf(part: Part, calls: readonly string[]): Fault[][] {
  if (part.of === 'keys' || part.of === 'combined') return singleFaults(calls);
  if (part.of === 'reboots') return pairsOfFaults(calls, (call) => call.startsWith('Reboot '));
  return [...singleFaults(calls), ...recoveryFaults(calls)];
}
