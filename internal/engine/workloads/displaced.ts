import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import type { KubeClient } from '../../../pkg/kube/index.ts';
import { type OwnerRef, readCreation } from '../../../pkg/kube/workloads/read-owner.ts';
import type { PodHealth } from '../../rotation/outcomes/shortfall.ts';
import { endOf } from '../../rotation/outcomes/switches.ts';

/** What shows that a pod has lost its place. */
export interface PlacedPod extends PodHealth {
  readonly findsNoNode: boolean;
  readonly isKeptRunning: boolean;
  /** A pod with a negative priority is meant to give way, as an autoscaler's placeholder is. */
  readonly priority: number;
}

/**
 * Whether the pods that an operation drained or restarted may have taken a workload's place. A preempted pod leaves no
 * trace, except for a successor from that time which finds no node.
 */
export async function wasDisplaced(
  client: KubeClient,
  operation: TalosOperation,
  workload: OwnerRef,
  pods: readonly PlacedPod[],
): Promise<boolean> {
  const startedAt = Date.parse(operation.metadata.creationTimestamp);
  const isSuccessor = ({ findsNoNode, isKeptRunning, priority, createdAt }: PlacedPod): boolean =>
    findsNoNode && isKeptRunning && priority >= 0 && createdAt >= startedAt && createdAt <= endOf(operation);
  if (!pods.some(isSuccessor) || pods.some(({ trouble }) => trouble === undefined)) return false;
  const hasStoppedPods = operation.status.caRotation.workloads?.some(({ action }) => action !== 'Left') === true;
  return hasStoppedPods && (await readCreation(client, workload)) < startedAt;
}
