import type { OperationSpec, Remedy } from '../../../api/v1alpha1/index.ts';
import type { Context } from '../context.ts';
import { type Blocker, blockedBy, type Decision, RECHECK_MS, updateStatus } from '../decision.ts';
import { unreadable, waitAtMost } from '../hold.ts';
import { someNames } from '../names.ts';
import { isLeakResponse } from '../queue.ts';
import { fix, resumeWith } from '../remedies/remedy.ts';
import type { DrainedPod, RebootWorkloads } from './model.ts';

/** Whether a node reboots even if that leaves this workload down: after a leak, or if the owner has named it. */
export function isExpendable(spec: OperationSpec, owner: string): boolean {
  const names = [owner, owner.replace(/\/.*\//, '/')];
  return isLeakResponse({ spec }) || names.some((name) => spec.skipWorkloads?.includes(name));
}

/** Delays a drain until the workloads of the last one are back, and while it would lose a workload. */
export function workloadsSurvive(context: Context, node: string): Decision | undefined {
  const { observation, settings, status } = context;
  const { spec } = observation.operation;
  const reading = observation.reboot?.workloads;
  if (reading === undefined || isLeakResponse({ spec })) return undefined;
  if (!reading.known) return unreadable(context, `workloads of ${node}`, reading);
  const pace = { limitMs: settings.drainDeadlineMs, recheckAfterMs: RECHECK_MS };
  const down = reading.value.down.filter(({ owner }) => !isExpendable(spec, owner));
  if (down.length > 0) return waitAtMost(context, notBack(context, node, down), pace);
  const lost = reading.value.pods.filter(({ owner, cannotReturn }) => cannotReturn && !isExpendable(spec, owner));
  if (lost.some(isLostForGood)) return blockedBy(wouldBeLost(context, node, lost));
  if (lost.length > 0) return waitAtMost(context, wouldBeLost(context, node, lost), pace);
  if (status.takenDown === undefined) return undefined;
  return updateStatus('RollingControlPlanes', `${node}: no workload delays its reboot`, { takenDown: undefined });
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
export function notBack(context: Context, node: string, down: RebootWorkloads['down']): Blocker {
  const names = someNames(down.map(({ owner, text }) => `${owner} (${text})`));
  return {
    reason: 'DrainingControlPlane',
    message: `${node}: waiting for drained workloads to come back before another is stopped: ${names}`,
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
