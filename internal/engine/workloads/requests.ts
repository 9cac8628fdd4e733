import type { StaleWorkload } from '../../rotation/workloads/model.ts';

/** A restart that this process requested. */
export interface RestartRequest {
  /** The time in the restart annotation, or of the first eviction, in ms since the epoch. */
  readonly at: number;
  /** The workload's generation with that annotation. */
  readonly generation: number;
  /** UIDs of its pods at that time. Any other pod is newer than the request, whatever the clocks say. */
  readonly pods: ReadonlySet<string>;
  readonly system: StaleWorkload['system'];
  /** Set if it evicts pods in place of a rollout: how many were ready before, and must be after each eviction. */
  readonly ready?: number;
  evictedAt?: number;
  /** Whether the pods that replaced the evicted ones have been marked. */
  isMarked?: boolean;
  /** When its pods were first seen replaced and ready. */
  replacedAt?: number | undefined;
  /** Set once the workload's PodDisruptionBudgets count the new pods too. */
  isFinished?: boolean;
}

/**
 * The restart requests by workload. They are kept in memory only: the pods show what is left to do, and a new process
 * requests at most one more restart before it detects that something reverts the request.
 */
export type RestartRequests = Map<string, RestartRequest>;
