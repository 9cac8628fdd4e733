import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import type { DrainedPod } from '../reboot/model.ts';
import { isUrgent } from '../workloads/restart.ts';
import { isExpendable, isLostForGood } from './workloads.ts';

/**
 * How a pod leaves a node that is drained, in this order.
 * - `moves`: another node can run it.
 * - `last`: it is tied to this node, so it is down until the node is back.
 * - `storage`: it serves the volumes of other pods. Its budget protects data, so it never stays.
 * - `stays`: it is not evicted, and the reboot ends it.
 */
export type Way = 'moves' | 'last' | 'storage' | 'stays';

/** How far a drain is. */
export interface DrainProgress {
  /** It has passed its deadline. */
  readonly isLate: boolean;
  /** The workloads whose new pods are on their way. */
  readonly recovering: readonly string[];
}

const NOT_BEGUN: DrainProgress = { isLate: false, recovering: [] };

/** The way of a pod. The plan, the estimate and the drain all ask this. */
export function wayOf(operation: TalosOperation, pod: DrainedPod, { isLate, recovering } = NOT_BEGUN): Way {
  if (pod.servesVolumes) return 'storage';
  // A budget that this drain has used up allows the next eviction once the replacement is ready.
  const isPastBudget = isUrgent(operation)
    ? isLate
    : pod.budget === 'exhausted' && (isLate || !recovering.includes(pod.owner));
  if (pod.state === 'down' || (isExpendable(operation, pod.owner) && (isStuck(pod) || isPastBudget))) return 'stays';
  return pod.isTied ? 'last' : 'moves';
}

/** Whether a drain cannot evict this pod, or must not. */
export function isStuck(pod: DrainedPod): boolean {
  return !pod.servesVolumes && (pod.budget === 'impossible' || (isLostForGood(pod) && pod.budget !== 'operated'));
}
