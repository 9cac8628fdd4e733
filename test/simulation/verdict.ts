import { type Fault, isViewFault } from '../../internal/simulator/index.ts';
import type { Happening, RunResult, Scenario } from './harness/index.ts';

/** Why a run failed; empty where it passed. */
export function failuresOf(scenario: Scenario, result: RunResult): string[] {
  const failures = result.violations.map(
    ({ property, at, message }) => `${property} at ${(at / 1_000).toFixed(1)} s: ${message}`,
  );
  for (const fault of result.end === 'broken' ? [] : unfired(scenario, result))
    failures.push(`the planned fault ${fault} never happened`);
  if (!isExpectedEnd(scenario, result)) {
    const status = result.operation?.status;
    failures.push(
      `L1 progress: the run ended ${result.end} in ${status?.stage}: ${status?.reason}: ${status?.message}`,
    );
  }
  return failures;
}

/** Faults that were planned for certain and met no call, in words. */
function unfired({ faults = [], happenings = [] }: Scenario, { fired, firedViews }: RunResult): string[] {
  const calls = faults.filter((fault) => !fired.some((each) => each.at === fault.at));
  const views = happenings.filter(isViewFault).filter((each) => each.share === undefined && !firedViews.has(each));
  return [...calls.map(textOf), ...views.map(({ what, is }) => `${what} ${is}`)];
}

/** A run is done; one that was deleted may be gone, and one that was left with an even number of control planes says so. */
function isExpectedEnd({ happenings = [], expect }: Scenario, { end, operation, world }: RunResult): boolean {
  if (expect !== undefined) return end === expect && (operation?.status.message ?? '') !== '';
  // What was broken is told already.
  if (end === 'done' || end === 'broken') return true;
  if (end === 'blocked' && isEtcdDestroyed(happenings, world)) return true;
  const isEven = world.planes().length % 2 === 0;
  if (end === 'blocked' && isEven) return operation?.status.reason === 'ClusterTransitioning';
  return end === 'gone' && happenings.some(({ what }) => what === 'delete');
}

/** L1 and L2 assume a quorum: others took the disks of two control planes, and no member serves. Had we a part in it, S3 says so. */
function isEtcdDestroyed(happenings: readonly Happening[], world: RunResult['world']): boolean {
  const taken = happenings.flatMap((each) =>
    each.what === 'restore' || each.what === 'replace' || each.what === 'leave' ? [each.machine] : [],
  );
  const planes = new Set(taken.filter((name) => name.startsWith('cp')));
  return planes.size > 1 && !world.planes().some((machine) => world.etcd.isHealthy(machine));
}

/** A fault in a few words. */
export function textOf({ at, outcome, delayMs }: Fault): string {
  return `call ${at} ${outcome}${delayMs === undefined ? '' : ` after ${delayMs} ms`}`;
}
