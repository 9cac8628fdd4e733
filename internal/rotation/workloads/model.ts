import type { RestartPolicy } from '../../../api/v1alpha1/index.ts';
import { verdictOf, type WorkloadFacts } from './verdict.ts';

/** What the start of a pod may take beyond that of a ready replica. */
export const START_MARGIN_MS = 30_000;

/** A workload with pods that started before a change of the Kubernetes CA or the service-account key. */
export interface StaleWorkload extends WorkloadFacts {
  /** How many of its pods are stale. 0 while Ichor only waits for their replacements. */
  readonly pods: number;
  /** When the newest of them was created, by the cluster's clock. */
  readonly newestPodAt?: number;
  /** How many of its pods are available before its next step. */
  readonly ready?: number;
  /** Whether its next step stops its last ready pod. */
  readonly goesDown?: boolean;
  /** The workload that is down, and must be back before this one goes down. */
  readonly waitsFor?: string;
  /** The workload's unfinished rollout, while its pods are being replaced. */
  readonly restart?: RolloutReading;
  /** Why it cannot be restarted now, in one clause. */
  readonly heldBy?: string;
  /** The PodDisruptionBudgets that cover its pods, as `namespace/name`. */
  readonly budgets?: readonly string[];
  /**
   * Set with `heldBy` if the workload's pods are stuck. It says whether that began before Ichor's restart or because of
   * it.
   */
  readonly stalled?: 'before' | 'by-restart';
  /** Set with `stalled` if its new pod lacks room or quota. */
  readonly shortage?: Shortage;
  /** Whether its namespace's quota admits a new pod only in place of an old one. */
  readonly isQuotaFull?: boolean;
  /** The next pod to evict. Set if a rollout could not finish, or something undid it. */
  readonly evict?: Eviction;
  /**
   * Pods that replaced evicted ones and must be marked as restarted. Given clock skew, their creation time is too close
   * to the change to show that they started after it.
   */
  readonly replacements?: readonly PodToEvict[];
  /** The pod whose kubelet must update `ca.crt` before it restarts in place. */
  readonly refresh?: PodToEvict;
}

/** What the new pod of a stalled restart lacks. */
export interface Shortage {
  readonly of: 'room' | 'quota';
  readonly ready: number;
  /** The oldest pod, whose deletion would make room. Set only if no replica is down, so that the new pod is an extra one. */
  readonly oldPod?: string;
}

/** A pod in the namespace of its workload. */
export interface PodToEvict {
  readonly name: string;
  readonly uid: string;
}

/** One step of a restart without a rollout. */
export interface Eviction extends PodToEvict {
  /** Why there is no rollout, in one clause. Absent if one was requested. */
  readonly why?: string;
  /** Whether this is the first eviction of the restart. */
  readonly isFirst?: boolean;
  /** Whether only the workload's leader is ready, so that it goes last. */
  readonly hasStandbys?: boolean;
  /** Set if the pod stays. Its eviction is then only tried in a dry run. */
  readonly inPlace?: ContainerStop;
}

/** The containers of a pod that Talos stops, so that the kubelet starts them again beside the same volumes. */
export interface ContainerStop {
  readonly node: string;
  /** What Ichor first notes on the pod. */
  readonly mark: {
    readonly change: 'ca' | 'key';
    readonly at: number;
    readonly ready: number;
    readonly containers: readonly string[];
    readonly caSeenAt?: number | undefined;
  };
  readonly system?: WorkloadFacts['system'];
}

/** An unfinished rollout. */
export interface RolloutReading {
  /** What is missing, with numbers. */
  readonly message: string;
  /** When the restart was requested, in ms since the epoch. Absent if the rollout has another cause. */
  readonly since?: number;
  /** Set if the restart has yet to begin. The message then says when it will. */
  readonly isEarly?: boolean;
}

/**
 * Starts a rollout of a workload, evicts one of its pods, marks their replacements, has one's volumes refreshed, or
 * deletes those that have failed.
 */
export interface RestartEffect {
  readonly kind: 'restart-workload';
  readonly owner: string;
  readonly evict?: Eviction;
  readonly replacements?: readonly PodToEvict[];
  readonly refresh?: PodToEvict;
  /** Pods that are not ready. They serve no traffic, so they are deleted regardless of disruption budgets. */
  readonly failed?: readonly PodToEvict[];
}

/** Whether Ichor restarts this workload under the given policy. */
export function isRestartedBy(policy: RestartPolicy, facts: WorkloadFacts): boolean {
  return verdictOf({ restartWorkloads: policy }, facts).verdict === 'restart';
}

/**
 * Whether two workloads share a PodDisruptionBudget. Its status lags behind its pods, so it cannot protect them from
 * two restarts that start together.
 */
export function sharesBudget(one: Pick<StaleWorkload, 'budgets'>, other: Pick<StaleWorkload, 'budgets'>): boolean {
  return one.budgets?.some((name) => other.budgets?.includes(name)) === true;
}
