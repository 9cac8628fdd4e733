import { Counter } from 'prom-client';
import { FINDING_KINDS } from '../../api/v1alpha1/index.ts';
import { adminExpiries } from '../../api/v1alpha1/resources/admin-credentials.ts';
import type { OperationResource, OperationResourceStatus, Resource } from '../../api/v1alpha1/resources/index.ts';
import { believedStatus, TYPE_ALIASES } from '../../api/v1alpha1/resources/index.ts';
import { keyMetricsOf } from '../rotation/keys/metrics.ts';
import type { ControllerContext } from './context.ts';
import { registerGauge, type Sample, seconds } from './gauge.ts';
import { clusterOf } from './informer.ts';
import type { WorkQueue } from './queue.ts';

/** The labels that identify a cluster. They avoid `namespace`, which Prometheus sets to the namespace of the pod. */
const CLUSTER = ['cluster_namespace', 'cluster'];
const OPERATION = [...CLUSTER, 'operation'];

/**
 * Registers the controller's metrics, and returns the reconcile counter. Gauges are computed from the caches at each
 * scrape, so a deleted object leaves no series.
 */
export function registerMetrics(
  { registry, clusters, operations, leases, clock }: ControllerContext,
  queues: ReadonlyMap<string, WorkQueue>,
  isReady: () => boolean,
): Counter {
  function gauge(name: string, help: string, labelNames: readonly string[], samples: () => readonly Sample[]): void {
    registerGauge(registry, { name, help, labelNames }, samples);
  }

  const perOperation =
    (sample: (status: OperationResourceStatus, operation: OperationResource) => Sample) => (): Sample[] =>
      operations.list().flatMap((operation): Sample[] => {
        if (operation.status === undefined || operation.status.phase === 'Completed') return [];
        const [labels, value] = sample(operation.status, operation);
        return [[{ ...labelsOf(operation), operation: operation.metadata.name, ...labels }, value]];
      });

  gauge(
    'ichor_cluster_certificate_expiry_timestamp_seconds',
    'When a CA in the bundle expires.',
    [...CLUSTER, 'ca'],
    () =>
      clusters
        .list()
        .flatMap((cluster) =>
          (cluster.status?.certificates ?? []).map(
            ({ name, notAfter }): Sample => [{ ...labelsOf(cluster), ca: name }, seconds(notAfter)],
          ),
        ),
  );
  gauge(
    'ichor_cluster_admin_credential_expiry_timestamp_seconds',
    'When the newest admin certificate that Ichor has seen expires.',
    [...CLUSTER, 'credential'],
    () =>
      clusters
        .list()
        .flatMap((cluster) =>
          adminExpiries(cluster).map(
            ({ file, expires }): Sample => [{ ...labelsOf(cluster), credential: file }, seconds(expires)],
          ),
        ),
  );
  gauge(
    'ichor_cluster_condition',
    'Whether a condition is true. Absent while it is unknown.',
    [...CLUSTER, 'condition'],
    () =>
      clusters.list().flatMap((cluster) =>
        believedStatus(cluster, clock.now())
          .conditions.filter(({ status }) => status !== 'Unknown')
          .map(({ type, status }): Sample => [{ ...labelsOf(cluster), condition: type }, Number(status === 'True')]),
      ),
  );
  gauge('ichor_cluster_findings', 'How many findings of each kind the cluster has.', [...CLUSTER, 'kind'], () =>
    clusters.list().flatMap((cluster) => {
      const { findings } = believedStatus(cluster, clock.now());
      if (findings === undefined) return [];
      return FINDING_KINDS.map(
        (kind): Sample => [{ ...labelsOf(cluster), kind }, findings.filter((each) => each.kind === kind).length],
      );
    }),
  );
  gauge('ichor_cluster_last_check_timestamp_seconds', 'When the cluster was last read.', CLUSTER, () =>
    clusters.list().map((cluster) => [labelsOf(cluster), seconds(cluster.status?.observedAt)]),
  );
  gauge('ichor_cluster_status_stale', 'Whether that reading is too old to be believed.', CLUSTER, () =>
    clusters.list().map((cluster) => [labelsOf(cluster), believedStatus(cluster, clock.now()).stale ? 1 : 0]),
  );
  gauge(
    'ichor_operation_info',
    'What an unfinished operation is doing.',
    [...OPERATION, 'type', 'stage', 'phase', 'reason'],
    perOperation(({ stage, phase, reason }, { spec }) => [
      { type: TYPE_ALIASES[spec.type] ?? spec.type, stage, phase, reason },
      1,
    ]),
  );
  gauge(
    'ichor_operation_needs_somebody',
    'Whether the operation waits for a person.',
    OPERATION,
    perOperation((status) => [{}, Number(needsSomebody(status))]),
  );
  gauge(
    'ichor_operation_stage_start_time_seconds',
    'When the current stage started.',
    OPERATION,
    perOperation(({ keyRotation, caRotation }) => [{}, seconds((keyRotation ?? caRotation).stageStartedAt)]),
  );
  for (const { name, help } of keyMetricsOf('', { targets: [], applied: [], inFlight: [], history: [] }, 0)) {
    gauge(`ichor_operation_${name}`, help, [...OPERATION, 'state'], () =>
      operations.list().flatMap((operation) => keySamples(operation, name, clock.now())),
    );
  }
  gauge('ichor_controller_ready', 'Whether this replica is ready.', [], () => [[{}, Number(isReady())]]);
  gauge('ichor_controller_leases_held', 'Clusters that this replica is working on.', [], () => [[{}, leases.held()]]);
  gauge('ichor_controller_queue_depth', 'Objects that wait for a reconcile.', ['controller'], () =>
    [...queues].map(([controller, queue]) => [{ controller }, queue.depth()]),
  );
  return new Counter({
    name: 'ichor_controller_reconcile_total',
    help: 'Reconciles by result.',
    labelNames: ['controller', 'result'],
    registers: [registry],
  });
}

function keySamples(resource: OperationResource, metric: string, now: number): Sample[] {
  const status = resource.status?.keyRotation;
  if (status === undefined) return [];
  const operation = resource.metadata.name;
  const samples = keyMetricsOf(operation, status, now).find(({ name }) => name === metric)?.samples ?? [];
  return samples.map(({ labels, value }) => [{ ...labelsOf(resource), operation, ...labels }, value]);
}

function needsSomebody({ phase, reason }: OperationResourceStatus): boolean {
  if (phase === 'Pending') return !['ForeignOperation', 'Starting', 'Superseded'].includes(reason);
  return phase === 'Paused' || reason === 'AwaitingCredentials' || reason === 'WaitingApproval';
}

function labelsOf(resource: Resource): Record<string, string> {
  const { namespace, name } = clusterOf(resource);
  return { cluster_namespace: namespace, cluster: name };
}
