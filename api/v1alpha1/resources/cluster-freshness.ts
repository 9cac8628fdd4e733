import { CHECK_CONTROLLER } from '../assessment.ts';
import type { TalosCluster, TalosClusterStatus } from './cluster.ts';
import { type ConditionState, stampConditions } from './common.ts';

const STALE = 'StatusStale';
const DEFAULT_RESYNC_MS = 300_000;

/** How long a status counts as recent: two resyncs, and the time to read nodes that do not answer. */
export function freshForMs(resyncMs: number = DEFAULT_RESYNC_MS): number {
  return 2 * resyncMs + 120_000;
}

/** When a cluster's status becomes stale. For a cluster without a status, the time counts from its creation. */
export function staleAt({ metadata, status }: TalosCluster): number {
  if (status?.staleAt !== undefined) return Date.parse(status.staleAt);
  return Date.parse(status?.observedAt ?? metadata.creationTimestamp) + freshForMs();
}

/** Whether a condition of a TalosCluster reports a fault. */
export function isFault({ type, status }: ConditionState): boolean {
  return status === (['Ready', 'Healthy', 'EtcdDataEncryptionUpToDate'].includes(type) ? 'False' : 'True');
}

/** The parts of a TalosCluster's status that a reader can trust, given the age of the status. */
export interface BelievedStatus extends Pick<TalosClusterStatus, 'conditions' | 'findings' | 'next'> {
  /** The finding that reports a stale status. If present, it is also the first entry of `findings`. */
  readonly stale?: NonNullable<TalosClusterStatus['findings']>[number];
}

/** If the status is stale, keeps its fault conditions, sets the others to Unknown, and adds a finding about its age. */
export function believedStatus(cluster: TalosCluster, now: number): BelievedStatus {
  const { conditions = [], findings, next, observedAt } = cluster.status ?? {};
  if (now <= staleAt(cluster)) return { conditions, findings, next };
  const message = `the controller has not checked this cluster since ${observedAt ?? 'it was registered'}`;
  const states = conditions.map((each): ConditionState => {
    return isFault(each) ? each : { type: each.type, status: 'Unknown', reason: STALE, message };
  });
  const stale = { kind: 'Unreadable', message } as const;
  return {
    stale,
    conditions: stampConditions(conditions, states, now),
    findings: [stale, ...(findings ?? [])],
    next: { description: CHECK_CONTROLLER, commands: [] },
  };
}
