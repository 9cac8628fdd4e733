import { Counter, Histogram } from 'prom-client';
import { targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import type { OperationResource } from '../../../api/v1alpha1/resources/index.ts';
import { isBlocked } from '../../rotation/queue.ts';
import { parseUnlessRejected } from '../../store/kubernetes/operations.ts';
import type { ControllerContext } from '../context.ts';
import { isPendingOperation } from './order.ts';

const CLUSTER = ['cluster_namespace', 'cluster'];
const BUCKETS = [30, 60, 120, 300, 600, 1_200, 1_800, 3_600, 7_200, 21_600, 86_400, 604_800];

/** What the metrics need to know of the previous version of an operation. */
interface Seen {
  readonly isCompleted: boolean;
  readonly isBlocked: boolean;
  readonly reason: string;
  readonly failures: number;
}

/**
 * Counts the failures of operations and the duration of those that complete. Every replica counts what its cache sees
 * change, so a restart or a restored operation adds nothing.
 */
export function registerOutcomeMetrics({
  registry,
  operations,
}: Pick<ControllerContext, 'registry' | 'operations'>): void {
  const durations = new Histogram({
    name: 'ichor_rotation_duration_seconds',
    help: 'Time from the creation of an operation to its completion, once for each secret that it replaced.',
    labelNames: [...CLUSTER, 'target'],
    buckets: BUCKETS,
    registers: [registry],
  });
  const failures = new Counter({
    name: 'ichor_rotation_failures_total',
    help: 'Failed steps of running operations, and times that one became blocked.',
    labelNames: [...CLUSTER, 'kind'],
    registers: [registry],
  });
  const seen = new Map<string, Seen>();
  const started = new Set<string>();

  operations.onChange((operation) => {
    const { metadata, spec, status } = operation;
    const before = seen.get(metadata.uid);
    const now = isPendingOperation(operation) ? undefined : summaryOf(operation);
    if (now && operations.get(metadata)?.metadata.uid === metadata.uid) seen.set(metadata.uid, now);
    else seen.delete(metadata.uid);
    if (now === undefined || (before ?? now).isCompleted) return;

    const cluster = { cluster_namespace: metadata.namespace, cluster: spec.clusterRef.name };
    const targets = parseUnlessRejected({ ...operation, status: undefined }).flatMap((each) => [
      ...targetsOfOperation(each),
    ]);
    // Initialize each series to zero, or PromQL's `increase` would miss its first value.
    for (const labels of targets.map((target) => ({ ...cluster, target }))) {
      if (!started.has(JSON.stringify(labels))) durations.zero(labels);
      started.add(JSON.stringify(labels));
    }
    const { steps, blocks } = failuresBetween(before ?? now, now);
    failures.inc({ ...cluster, kind: 'step' }, steps);
    failures.inc({ ...cluster, kind: 'blocked' }, blocks);
    if (status?.completedAt === undefined) return;
    const seconds = Math.max(0, Date.parse(status.completedAt) - Date.parse(metadata.creationTimestamp)) / 1_000;
    for (const target of targets) durations.observe({ ...cluster, target }, seconds);
  });
}

function summaryOf({ status }: OperationResource): Seen {
  return {
    isCompleted: status?.completedAt !== undefined,
    isBlocked: isBlocked({ status }),
    reason: status?.reason ?? '',
    failures: status?.keyRotation?.failures ?? 0,
  };
}

/**
 * Counts new failures. A key rotation counts its own failed steps. For other types, a series of retries counts once.
 */
function failuresBetween(before: Seen, now: Seen): { steps: number; blocks: number } {
  const isNew = now.reason !== before.reason;
  return {
    steps: Math.max(now.failures - before.failures, Number(isNew && now.reason === 'CallFailed')),
    blocks: Number(now.isBlocked && (isNew || !before.isBlocked)),
  };
}
