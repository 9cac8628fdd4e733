import type { Check, Scene } from '../checks/check.ts';
import { timeOutages } from '../checks/comparison.ts';

/** From best to worst. Waiting and running the same command again is no help. */
const ENDINGS = ['unaided', 'with help', 'never'] as const;

/** By how much an outage may differ from the recorded one. */
const TOLERANCE_SECONDS = 15;

/** How long after the rotation an outage may still end by itself. The owner answers alarms only later. */
const AFTERMATH_MS = 900_000;

/** In seconds, unless it did not end by itself. */
type Outage = number | 'for good';

/** What a run cost the owner. */
export interface Result {
  readonly ends: (typeof ENDINGS)[number];
  /** The reasons of the refusals, and of the blocks that lasted until the owner read them. */
  readonly blocks: readonly string[];
  /** The broken rules. */
  readonly rules: readonly string[];
  /** The longest outage of each workload that had one. */
  readonly outages: Readonly<Record<string, Outage>>;
}

export interface Meter extends Check {
  result(rules: readonly string[]): Result;
}

/** Measures a run. Unlike the comparison with the script, it continues after the owner has helped. */
export function createMeter(scene: Scene): Meter {
  const { longest, open, tick } = timeOutages(scene);
  const { now } = scene.world.clock;
  const blocks = new Set<string>();
  let [wasHelped, endedAt] = [false, Infinity];
  return {
    tick() {
      if (now() < endedAt + AFTERMATH_MS) tick();
    },
    blocked: ({ reason }) => void blocks.add(reason),
    refused() {
      blocks.add('RebootErasesData');
      wasHelped = true;
    },
    helped() {
      wasHelped = true;
    },
    status() {
      endedAt = Math.min(endedAt, now());
    },
    result: (rules) => ({
      ends: endedAt === Infinity ? 'never' : wasHelped ? 'with help' : 'unaided',
      blocks: [...blocks].sort(),
      rules: [...new Set(rules)].sort(),
      outages: Object.fromEntries(
        [...longest.keys()].sort().map((name) => [name, open.has(name) ? 'for good' : longest.get(name)]),
      ),
    }),
  };
}

const secondsOf = (outage: Outage = 0): number => (outage === 'for good' ? Infinity : outage);

const textOf = (outage: Outage = 0): string => (outage === 'for good' ? outage : `for ${outage} s`);

/** Each way in which a result is worse than another. */
export function worseThan(other: Result, { ends, blocks, rules, outages }: Result): string[] {
  return [
    ...(ENDINGS.indexOf(ends) > ENDINGS.indexOf(other.ends) ? [`ends ${ends}, not ${other.ends}`] : []),
    ...blocks.filter((reason) => !other.blocks.includes(reason)).map((reason) => `blocks with ${reason}`),
    ...rules.filter((rule) => !other.rules.includes(rule)).map((rule) => `breaks "${rule}"`),
    ...Object.keys(outages)
      .filter((name) => secondsOf(outages[name]) > secondsOf(other.outages[name]) + TOLERANCE_SECONDS)
      .map((name) => `${name} is down ${textOf(outages[name])}, not ${textOf(other.outages[name])}`),
  ];
}

/** The record of a new result. An outage within the tolerance keeps its old value, so small losses cannot add up. */
export function nextRecord(recorded: Result, result: Result): Result {
  const outages = Object.entries(result.outages).map(([name, outage]) => {
    const isAlike = Math.abs(secondsOf(outage) - secondsOf(recorded.outages[name])) <= TOLERANCE_SECONDS;
    return [name, isAlike ? recorded.outages[name] : outage];
  });
  return { ...result, outages: Object.fromEntries(outages.filter(([, outage]) => outage !== undefined)) };
}
