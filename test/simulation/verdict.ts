import type { Happening, RunResult, Scenario } from './harness/index.ts';
import { type Fault, isViewFault } from './ports/index.ts';

/** Why a run failed; empty where it passed. */
export function failuresOf(scenario: Scenario, result: RunResult): string[] {
  const driftAt = driftBeforeEnd(scenario, result);
  const failures = result.violations
    .filter(({ at, property }) => at < driftAt || property === 'L9 drift')
    .map(({ property, at, message }) => `${property} at ${(at / 1_000).toFixed(1)} s: ${message}`);
  for (const fault of result.end === 'broken' ? [] : unfired(scenario, result))
    failures.push(`the planned fault ${fault} never happened`);
  const { end, operation, helped } = result;
  if (!isExpectedEnd(scenario, result)) {
    const { stage, reason, message } = operation?.status ?? {};
    const label = end === 'blocked' && hasLastingCause(scenario, result) ? 'L12 advice' : 'L1 progress';
    failures.push(
      `${label}: the run ended ${end} in ${stage}: ${reason}: ${message}; followed: ${helped ?? 'nothing'}`,
    );
  } else if (helped !== undefined && !hasLastingCause(scenario, result)) {
    failures.push(`L1 progress: the operation needed help, although nothing lasting happened: ${helped}`);
  }
  return failures;
}

/**
 * When someone set a node back while the process was frozen in its last write, of Done or of an abort. No process can
 * notice that, so it counts as drift after the end. Infinity in any other run.
 */
function driftBeforeEnd({ happenings = [] }: Scenario, { world: { lines } }: RunResult): number {
  const end = lines.findIndex(({ what }) => what.startsWith('Done: act') || what.includes('{"kind":"abandon"'));
  const before = lines.slice(0, Math.max(end, 0));
  const decided = before.findLastIndex(({ what }) => /^\w+: (act|wait|blocked) /.test(what));
  const frozen = before.slice(decided + 1).find(({ what }) => what.endsWith(' pause'));
  const [from, to] = [frozen?.at ?? Number.POSITIVE_INFINITY, lines[end]?.at ?? 0];
  const setBack = happenings.filter(
    ({ what, at }) => ['restore', 'revert', 'replace'].includes(what) && at > from && at < to,
  );
  return Math.min(...setBack.map(({ at }) => at));
}

/** Faults that were planned for certain and met no call, in words. */
function unfired({ faults = [], happenings = [] }: Scenario, { fired, firedViews }: RunResult): string[] {
  const calls = faults.filter((fault) => !fired.some((each) => each.at === fault.at));
  const views = happenings.filter(isViewFault).filter((each) => each.share === undefined && !firedViews.has(each));
  return [...calls.map(textOf), ...views.map(({ what, is }) => `${what} ${is}`)];
}

/** L12: once faults stop, following the advice ends in Done or in an abort. Other invariants say whether that was clean. */
function isExpectedEnd({ happenings = [], expect, operator }: Scenario, result: RunResult): boolean {
  const { end, operation, world, helped } = result;
  if (expect !== undefined) return end === expect && (operation?.status.message ?? '') !== '';
  // A violation is already reported.
  if (end === 'done' || end === 'broken') return true;
  // Only a person can judge an object that a webhook has changed.
  const isMutated = happenings.some((each) => 'is' in each && each.is === 'mutated');
  if (end === 'blocked' && isMutated && operation?.status.reason === 'ObjectChanged') return true;
  if (end === 'blocked') return operator === 'none' || isEtcdDestroyed(happenings, world);
  return end === 'gone' && (happenings.some(({ what }) => what === 'delete') || /operation abort/.test(helped ?? ''));
}

/** What does not pass by itself. After anything else Ichor must finish alone, or the operator would hide its faults. */
const LASTING: readonly Happening['what'][] = ['restore', 'revert', 'replace', 'leave', 'lose', 'move', 'join'];

function hasLastingCause(
  { happenings = [], controlPlanes, spec }: Scenario,
  { helped = '', fired }: RunResult,
): boolean {
  if (happenings.some((each) => LASTING.includes(each.what) || ('forMs' in each && (each.forMs ?? 0) > HOUR_MS)))
    return true;
  // A key rotation waits for an upgrade that has reached only some control planes.
  if (happenings.some(({ what }) => what === 'upgrade') && helped.endsWith('(MembershipChanged)')) return true;
  // With the only worker excluded, the pods of a control plane that must be drained have nowhere to go.
  if (spec?.excludeNodes && controlPlanes === 1 && helped.endsWith('(DrainingControlPlane)')) return true;
  // Known limits: a node that heard neither request to reboot, and a worker that boots between two Talos tokens.
  if (/^reboot \S+ \(RebootOverdue\)$/.test(helped)) return fired.length > 1;
  return helped.startsWith('lend-token') && controlPlanes === 1 && happenings.some((each) => 'machine' in each);
}

const HOUR_MS = 3_600_000;

/** L1 and L2 assume a quorum: others took the disks of two control planes, and no member serves. Had we a part in it, S3 says so. */
function isEtcdDestroyed(happenings: readonly Happening[], world: RunResult['world']): boolean {
  const taken = happenings.flatMap((each) =>
    'machine' in each && ['restore', 'replace', 'leave', 'lose'].includes(each.what) ? [each.machine] : [],
  );
  const planes = new Set(taken.filter((name) => name.startsWith('cp')));
  return planes.size > 1 && !world.planes().some((machine) => world.etcd.isHealthy(machine));
}

/** A fault in a few words. */
export function textOf({ at, outcome, delayMs }: Fault): string {
  return `call ${at} ${outcome}${delayMs === undefined ? '' : ` after ${delayMs} ms`}`;
}
