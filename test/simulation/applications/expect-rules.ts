import { expect } from 'vitest';
import { type Finding, run } from './run.ts';
import type { Scenario } from './scenario.ts';

/** Expects a scenario to break exactly these of the rules that count, and returns their failures. */
export async function expectRules(
  scenario: Scenario,
  rules: readonly string[],
  counts: (rule: string) => boolean = () => true,
): Promise<readonly Finding[]> {
  const failures = (await run(scenario)).failures.filter(({ rule }) => counts(rule));
  const report = [
    ...failures.map(({ message }) => message),
    `npm run search -- --applications '${JSON.stringify(scenario)}'`,
  ];
  expect([...new Set(failures.map(({ rule }) => rule))], report.join('\n')).toEqual(rules);
  return failures;
}
