import type { OperationSpec } from '../../../api/v1alpha1/index.ts';

/** A workload with pods that started before a change of the Kubernetes CA or the service-account key. */
export interface StaleWorkload {
  /** `namespace/Kind/name` */
  readonly owner: string;
  /** How many of its pods are stale. 0 while Ichor only waits for their replacements. */
  readonly pods: number;
  /** Whether a rollout can restart it (Deployment, StatefulSet, DaemonSet). */
  readonly restartable: boolean;
  /** Set for services that other pods or kubelets depend on. */
  readonly system?: 'network' | 'dns' | 'csr-approver';
  /** Set while its pods are being replaced. */
  readonly restart?: RolloutReading;
  /** Why it cannot be restarted now, in one clause. */
  readonly heldBy?: string;
  /** The PodDisruptionBudgets that cover its pods, as `namespace/name`. */
  readonly budgets?: readonly string[];
  /** The next pod to evict. Set if something undid the restart that Ichor requested. */
  readonly evict?: PodToEvict;
}

/** A pod in the namespace of its workload. */
export interface PodToEvict {
  readonly name: string;
  readonly uid: string;
}

/** An unfinished rollout. */
export interface RolloutReading {
  /** What is missing, with numbers. */
  readonly message: string;
  /** When the restart was requested, in ms since the epoch. Absent if the rollout has another cause. */
  readonly since?: number;
}

/** Starts a rollout of a workload, evicts one of its pods, or deletes those that have failed. */
export interface RestartEffect {
  readonly kind: 'restart-workload';
  readonly owner: string;
  readonly evict?: PodToEvict;
  /** Pods that are not ready. They serve nothing, so no budget is asked. */
  readonly failed?: readonly PodToEvict[];
}

/** Whether Ichor restarts this workload under the given policy. */
export function isRestartedBy(
  policy: OperationSpec['restartWorkloads'],
  { restartable, system }: Pick<StaleWorkload, 'restartable' | 'system'>,
): boolean {
  return restartable && (policy === 'Rolling' || (policy === 'System' && system !== undefined));
}
