import type { StaleWorkload } from '../../rotation/workloads/model.ts';

/** A restart that this process requested. */
export interface RestartRequest {
  /** The time in the restart annotation, in ms since the epoch. */
  readonly at: number;
  /** The workload's generation with that annotation. */
  readonly generation: number;
  /** UIDs of its pods at that time. Any other pod is newer than the request, whatever the clocks say. */
  readonly pods: ReadonlySet<string>;
  readonly system: StaleWorkload['system'];
  evictedAt?: number;
  /** When its pods were first seen replaced and ready. */
  replacedAt?: number;
  /** Set once its budgets have caught up as well. */
  isFinished?: boolean;
}

/**
 * By workload. They are not stored: the pods show what is left to do, and a new process requests at most one more
 * restart before it sees that something undoes it.
 */
export type RestartRequests = Map<string, RestartRequest>;
