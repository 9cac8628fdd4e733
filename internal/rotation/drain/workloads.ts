import type { Remedy, TalosOperation } from '../../../api/v1alpha1/index.ts';
import type { Context } from '../context.ts';
import type { Blocker } from '../decision.ts';
import { someNames } from '../names.ts';
import { fix, resumeWith } from '../remedies/remedy.ts';
import { isSkippedBy, shownName } from '../workloads/names.ts';
import { isUrgent } from '../workloads/restart.ts';
import type { DrainedPod, Outage } from './model.ts';
import { drainsNodes } from './policy.ts';

/** Whether a node reboots even if that leaves this workload down: after a leak, or if the owner has named it. */
export function isExpendable(operation: TalosOperation, owner: string): boolean {
  return isUrgent(operation) || isSkippedBy(operation.spec.skipWorkloads, owner);
}

/** A webhook that is down may return by itself, and a pod that is starting may become ready. No other cause passes. */
export function isLostForGood({ cannotReturn }: DrainedPod): boolean {
  return cannotReturn !== undefined && cannotReturn.kind !== 'webhook' && cannotReturn.kind !== 'turn';
}

/** Names each workload that would not come back, with the cause. */
export function lostText(pods: readonly DrainedPod[]): string {
  return someNames([...new Set(pods.map(({ owner, cannotReturn }) => `${shownName(owner)} (${cannotReturn?.text})`))]);
}

/** The block for pods that must not be stopped. */
export function wouldBeLost(context: Context, node: string, pods: readonly DrainedPod[]): Blocker {
  const mayStay = pods.filter(({ holdsDaemon }) => !holdsDaemon?.loss || !drainsNodes(context.observation));
  return {
    reason: 'DrainingControlPlane',
    subject: { node },
    message: `${node}: its reboot would stop workloads that cannot come back: ${lostText(pods)}`,
    remedies: [
      fix('Fix the cause that the message names. If a claim is being deleted, save its data first.'),
      ...(mayStay.length > 0 ? [skipping(context, `Reboot anyway. ${skipCost(mayStay)}`, mayStay)] : []),
    ],
  };
}

function skipCost(pods: readonly DrainedPod[]): string {
  const stop = `These pods stop with the node, and stay down until the cause is fixed: ${someNames(pods.map(({ pod }) => pod))}.`;
  return pods.some(({ cannotReturn }) => cannotReturn?.kind === 'order')
    ? `${stop} So do the later pods of a StatefulSet at the next reboots, which can leave it with no ready pod.`
    : stop;
}

/** The wait for workloads that a drain or a reboot stopped. */
export function notBack(context: Context, down: readonly Outage[]): Blocker {
  const names = someNames(down.map(({ owner, text }) => `${shownName(owner)} (${text})`));
  const awaits = 'waiting for stopped workloads to come back';
  return {
    reason: 'DrainingControlPlane',
    awaits,
    message: `${awaits}: ${names}`,
    remedies: [
      fix('Fix the cause that the message names. It may affect other workloads too.'),
      skipping(context, 'Continue without them. The next reboot may stop more of their pods.', down),
    ],
  };
}

/** The remedy that adds workloads to those that are skipped. */
export function skipping(context: Context, description: string, workloads: readonly { owner: string }[]): Remedy {
  const { skipWorkloads = [] } = context.observation.operation.spec;
  const value = [...new Set([...skipWorkloads, ...workloads.map(({ owner }) => shownName(owner))])];
  const flags = value.flatMap((owner) => ['--skip-workload', owner]);
  return resumeWith(context, description, { flags, field: 'spec.skipWorkloads', value });
}
