import type { Limit } from '../tally.ts';
import type { Finding } from './run.ts';
import type { Scenario } from './scenario.ts';

export interface Pin {
  /** A scenario that breaks exactly these safety rules. */
  readonly scenario: Scenario;
  readonly rules: readonly string[];
  /** Whether a failure of one of these rules has this limit's cause. */
  readonly when: (failure: Finding) => boolean;
}

export const pin = (limit: Pin): Pin & Limit<Finding> => ({
  ...limit,
  meets: (failure) => limit.rules.includes(failure.rule) && limit.when(failure),
});

export const told = ({ story }: Finding, pattern: string): boolean => story.some((line) => RegExp(pattern).test(line));

/** The times of the story's lines that match, in seconds. */
export function timesOf({ story }: Finding, pattern: string): number[] {
  const lines = story.filter((line) => RegExp(pattern).test(line));
  return lines.map((line) => Date.parse(`1970-01-01T${line.slice(0, 8)}Z`) / 1_000);
}

/** The same failure once for each of Ichor's cordons, with the story from that cordon to the next. */
export function drainsOf(failure: Finding): Finding[] {
  const starts = failure.story.flatMap((line, index) => (line.includes(': cordoning it ') ? index : []));
  return starts.map((start, at) => ({ ...failure, story: failure.story.slice(start, starts[at + 1]) }));
}
