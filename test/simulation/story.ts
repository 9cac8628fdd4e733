import type { RunResult, Scenario } from './harness/index.ts';
import { failuresOf, textOf } from './verdict.ts';

/** Formats a failed run: its scenario, the failure, the events that led to it, and how to reproduce it. */
export function storyOf(scenario: Scenario, result: RunResult, options: { readonly lines?: number } = {}): string {
  const { world } = result;
  const faults = result.fired.map((fault) => `${textOf(fault)} (${result.calls[fault.at]})`);
  const lines = world.lines.slice(Math.max(0, world.lines.length - (options.lines ?? 60)));
  return [
    `${scenario.controlPlanes}+${scenario.workers}, ${scenario.spec?.type ?? 'CARotation'} ${(scenario.spec?.rotation?.targets ?? scenario.targets).join(', ')}, seed ${scenario.seed}, hash ${result.hash}`,
    ...failuresOf(scenario, result).map((failure) => `  FAILED ${failure}`),
    ...faults.map((fault) => `  fault: ${fault}`),
    ...(scenario.happenings ?? []).map((each) => `  happening: ${JSON.stringify(each)}`),
    ...(scenario.ambush ? [`  ambush: ${JSON.stringify(scenario.ambush)}`] : []),
    '  the end of the story:',
    ...lines.map(({ at, what }) => `    ${(at / 1_000).toFixed(1).padStart(7)} s  ${what}`),
    `  again: npm run search -- --scenario '${JSON.stringify(scenario)}'`,
  ].join('\n');
}
