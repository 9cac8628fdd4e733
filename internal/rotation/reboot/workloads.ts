import type { Remedy, TalosOperation } from '../../../api/v1alpha1/index.ts';
import type { Context } from '../context.ts';
import { type Blocker, blockedBy, type Decision, RECHECK_MS, updateStatus } from '../decision.ts';
import { unreadable, waitAtMost } from '../hold.ts';
import { someNames } from '../names.ts';
import { fix, resumeWith } from '../remedies/remedy.ts';
import { isUrgent } from '../workloads/restart.ts';
import { namesWorkload } from '../workloads/verdict.ts';
import type { DrainedPod, RebootWorkloads } from './model.ts';

/** Whether a node reboots even if that leaves this workload down: after a leak, or if the owner has named it. */
export function isExpendable(operation: TalosOperation, owner: string): boolean {
  return isUrgent(operation) || operation.spec.skipWorkloads?.some((entry) => namesWorkload(entry, owner)) === true;
}

/**
 * Waits until the workloads that Ichor took down are back, and while the reboot of `node` would lose one. After the
 * last reboot of a stage there is no such node.
 */
export function workloadsSurvive(context: Context, node?: string): Decision | undefined {
  const { observation, settings, status } = context;
  const { operation } = observation;
  const reading = observation.reboot?.workloads;
  if (reading === undefined || isUrgent(operation)) return undefined;
  if (node === undefined && status.takenDown === undefined) return undefined;
  if (!reading.known) return unreadable(context, 'the workloads that reboots stop', reading);
  const pace = { limitMs: settings.drainDeadlineMs, recheckAfterMs: RECHECK_MS };
  const down = reading.value.down.filter(({ owner }) => !isExpendable(operation, owner));
  if (down.length > 0) return waitAtMost(context, notBack(context, down), pace);
  if (status.takenDown !== undefined)
    return updateStatus('RollingControlPlanes', 'no drained workload is left to wait for', { takenDown: undefined });
  const lost = reading.value.pods.filter(({ owner, cannotReturn }) => cannotReturn && !isExpendable(operation, owner));
  if (node === undefined || lost.length === 0) return undefined;
  const blocker = wouldBeLost(context, node, lost);
  return lost.some(isLostForGood) ? blockedBy(blocker) : waitAtMost(context, blocker, pace);
}

/** A webhook that is down may return by itself. No other cause does. */
export function isLostForGood({ cannotReturn }: DrainedPod): boolean {
  return cannotReturn !== undefined && cannotReturn.kind !== 'webhook';
}

/** Names each workload that would not come back, with the cause. */
export function lostText(pods: readonly DrainedPod[]): string {
  return someNames(pods.map(({ owner, cannotReturn }) => `${owner} (${cannotReturn?.text})`));
}

/** The block for pods that must not be stopped. */
export function wouldBeLost(context: Context, node: string, pods: readonly DrainedPod[]): Blocker {
  return {
    reason: 'DrainingControlPlane',
    message: `${node}: its reboot would stop workloads that cannot come back: ${lostText(pods)}`,
    remedies: [
      fix('Fix the cause that the message names. If a claim is being deleted, save its data first.'),
      skipping(context, 'Reboot anyway. These pods stop with the node, and may not start again.', pods),
    ],
  };
}

/** The wait for workloads that a drain took down. */
export function notBack(context: Context, down: RebootWorkloads['down']): Blocker {
  const names = someNames(down.map(({ owner, text }) => `${owner} (${text})`));
  return {
    reason: 'DrainingControlPlane',
    message: `waiting for stopped workloads to come back: ${names}`,
    remedies: [
      fix('Fix the cause that the message names. It may affect other workloads too.'),
      skipping(context, 'Continue while these workloads are down.', down),
    ],
  };
}

/** The remedy that adds workloads to those that are skipped. */
export function skipping(context: Context, description: string, workloads: readonly { owner: string }[]): Remedy {
  const { skipWorkloads = [] } = context.observation.operation.spec;
  const value = [...new Set([...skipWorkloads, ...workloads.map(({ owner }) => owner)])];
  const flags = value.flatMap((owner) => ['--skip-workload', owner]);
  return resumeWith(context, description, { flags, field: 'spec.skipWorkloads', value });
}
