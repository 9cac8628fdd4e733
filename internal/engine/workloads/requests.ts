import type { StopMark } from '../../../pkg/kube/workloads/stopped-containers.ts';
import type { StaleWorkload } from '../../rotation/workloads/model.ts';

/** A restart that this process requested. */
export interface RestartRequest {
  /** The time in the restart annotation, or of the first eviction, in ms since the epoch. */
  readonly at: number;
  /** The workload's generation once the restart annotation was set. */
  readonly generation: number;
  /** The UIDs of the workload's pods at the time of the request. Any other pod is newer, whatever the clocks say. */
  readonly pods: ReadonlySet<string>;
  readonly system: StaleWorkload['system'];
  /** For a restart by evictions: how many pods were ready before it, and must be ready again after each eviction. */
  readonly ready?: number;
  /** For a restart in place: its change. Unlike a new pod, it does not serve the other one. */
  readonly inPlaceFor?: StopMark['change'];
  /** The failed attempts to stop the containers of one pod. */
  readonly failure?: { readonly uid: string; readonly count: number; readonly at: number; readonly text: string };
  /** Whether only its leader was ready. */
  hasStandbys?: boolean;
  evictedAt?: number;
  /** Whether the pods that replaced the evicted ones have been given the restart annotation. */
  isMarked?: boolean;
  /** When the workload's pods were first seen replaced and ready. */
  replacedAt?: number | undefined;
  /** Set once the workload's PodDisruptionBudgets count the new pods too. */
  isFinished?: boolean;
}

/**
 * The restart requests by workload. They are kept in memory only: the pods show what is left to do, and a new process
 * requests at most one more restart before it detects that something reverts the request.
 */
export type RestartRequests = Map<string, RestartRequest>;
