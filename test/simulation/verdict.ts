import type { RunResult, Scenario } from './harness/index.ts';
import { type Fault, isAimedAt, type PinnedFault } from './ports/faults.ts';
import { isViewFault } from './ports/index.ts';

/** Why a run failed; empty if it passed. */
export function failuresOf(scenario: Scenario, result: RunResult): string[] {
  const failures = result.violations.map(
    ({ property, at, message }) => `${property} at ${(at / 1_000).toFixed(1)} s: ${message}`,
  );
  const { end, operation, helped, overBudget } = result;
  if (end === 'broken') return failures;
  for (const fault of unfired(scenario, result)) failures.push(`the planned fault ${fault} never happened`);
  // Only explicitly written test scenarios expect the operation to end blocked. Random scenarios never do.
  const expectsBlock = scenario.expect === 'blocked';
  const isBlockAllowed = expectsBlock || scenario.operator === 'none';
  if (end === 'blocked' ? !isBlockAllowed : end === 'stuck' || expectsBlock) {
    const { stage, reason, message } = operation?.status ?? {};
    failures.push(
      `O5 the advice ends the operation: ${end} in ${stage}: ${reason}: ${message}; followed: ${helped ?? 'nothing'}`,
    );
  } else if (helped !== undefined && overBudget === undefined) {
    failures.push(`L1 progress: the operation needed help within the fault budget: ${helped}`);
  }
  return failures;
}

/** Describes the faults that had to fire but affected no call. */
function unfired({ faults = [], happenings = [] }: Scenario, { fired, firedViews }: RunResult): string[] {
  const calls = faults.filter((fault) => !fired.some((each) => isAimedAt(fault, each)));
  const views = happenings.filter(isViewFault).filter((each) => each.share === undefined && !firedViews.has(each));
  return [...calls.map(textOf), ...views.map(({ what, is }) => `${what} ${is}`)];
}

/** A short description of a fault. */
export function textOf(fault: Fault | PinnedFault): string {
  const { outcome, delayMs } = fault;
  return `${'at' in fault ? `call ${fault.at}` : `${fault.call} #${fault.nth}`} ${outcome}${delayMs === undefined ? '' : ` after ${delayMs} ms`}`;
}
