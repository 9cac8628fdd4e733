import { timestamp } from '../context.ts';
import type { Decision } from '../decision.ts';
import { someNames } from '../names.ts';
import { acting, type KeyContext } from './context.ts';
import type { TokenHolder } from './observation.ts';

/** The entry of `status.keyRotation.evidence` that names the workloads that the rotation did not wait for. */
export const BROKEN_WORKLOADS_CHECK = 'Workloads that were not ready';

/** A pod that has been unready for less than this may still be starting. */
const STARTUP_MS = 300_000;

/** Whether some of a workload's pods have been unready since before the rotation, so that no rollout will finish. */
export function hasBrokenPods({ observation, shared }: KeyContext, { unready }: TokenHolder): boolean {
  const { tokenWaitLimitMs = STARTUP_MS } = shared.settings;
  return unready !== undefined && observation.now - unready.since >= tokenWaitLimitMs;
}

/** The workloads of which no pod was ready before the rotation, or has been since. Only `Rolling` skips them, and never networking. */
export function unreadyWorkloads({ observation }: KeyContext, holders: readonly TokenHolder[]): TokenHolder[] {
  if (observation.operation.spec.restartWorkloads !== 'Rolling') return [];
  return holders.filter(({ pods, unready, system }) => unready?.pods === pods && system !== 'network');
}

/** Keeps the status's list of skipped workloads current, for the summary and the report. */
export function nameSkipped({ status, shared }: KeyContext, skipped: readonly TokenHolder[]): Decision | undefined {
  const { evidence = [] } = status;
  const owners = skipped.map(({ owner }) => owner);
  const message =
    owners.length === 0
      ? undefined
      : `skipped workloads whose pods have not been ready since before the rotation: ${someNames(owners, 20)}`;
  if (evidence.find(({ check }) => check === BROKEN_WORKLOADS_CHECK)?.message === message) return undefined;
  const others = evidence.filter(({ check }) => check !== BROKEN_WORKLOADS_CHECK);
  const entry = message === undefined ? [] : [{ check: BROKEN_WORKLOADS_CHECK, time: timestamp(shared), message }];
  return acting({ kind: 'update-status' }, 'AwaitingTokens', message ?? 'no workload is skipped any more', {
    evidence: [...others, ...entry],
  });
}
