import { expect } from 'vitest';
import { type Finding, run } from './run.ts';
import type { Scenario } from './scenario.ts';

/** Expects a scenario to break exactly these rules, and returns the failures. */
export async function expectRules(scenario: Scenario, rules: readonly string[]): Promise<readonly Finding[]> {
  const { failures } = await run(scenario);
  const report = [
    ...failures.map(({ message }) => message),
    `npm run search -- --applications '${JSON.stringify(scenario)}'`,
  ];
  expect([...new Set(failures.map(({ rule }) => rule))], report.join('\n')).toEqual(rules);
  return failures;
}
