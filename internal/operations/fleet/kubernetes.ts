import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import {
  believedStatus,
  type OperationResource,
  type ResourceCondition,
  type RotationPolicy,
  TALOS_OPERATION,
  type TalosCluster,
  type TalosMachine,
} from '../../../api/v1alpha1/resources/index.ts';
import type { Clock } from '../../../pkg/clock/index.ts';
import { StoreError } from '../../store/index.ts';
import {
  clusterSelection,
  controllerCommands,
  type Management,
  type ObjectName,
  objectsOf,
  openKubernetesStore,
  parseOperation,
} from '../../store/kubernetes/index.ts';
import { OperationError } from '../error.ts';
import { approveRevision, getPolicy, pendingApproval } from '../policy/approve.ts';
import { COPIES_ELSEWHERE } from '../stale/stale-copies.ts';
import { materialsIn } from '../status/materials.ts';
import {
  activeOperationOf,
  type ClusterOverview,
  type Fleet,
  type FleetCluster,
  type NodeOverview,
  withUnverified,
} from './fleet.ts';
import { findingsByCluster, type PolicyFindings, policiesByCluster, policyOverview } from './policies.ts';

/** A watched copy of all objects of one type. */
interface Cache<T> {
  get(name: ObjectName): T | undefined;
  list(): readonly T[];
  ofCluster(cluster: ObjectName): readonly T[];
  readonly synced: Promise<void>;
}

export interface KubernetesFleetOptions {
  /** The namespaces that the caches cover. All if absent. */
  readonly namespaces?: readonly string[] | undefined;
  readonly management: Pick<Management, 'client'>;
  readonly clock: Pick<Clock, 'now'>;
  readonly clusters: Cache<TalosCluster>;
  readonly machines: Cache<TalosMachine>;
  readonly operations: Cache<OperationResource>;
  readonly policies: Cache<RotationPolicy>;
  /** Is told of each cluster whose nodes a page shows, so that the controller reads it more often. */
  readonly demand?: { want(cluster: ObjectName): void };
}

/** Serves the TalosClusters to the UI. Overviews come from the controller's caches, with no API or node calls. */
export function createKubernetesFleet(options: KubernetesFleetOptions): Fleet {
  const { clusters, machines, operations, policies, clock } = options;
  const synced = Promise.all([clusters.synced, machines.synced, operations.synced]);
  const parsed = new WeakMap<OperationResource, TalosOperation[]>();

  function operationsOf(cluster: ObjectName): TalosOperation[] {
    return operations.ofCluster(cluster).flatMap((resource) => {
      return parsed.getOrInsertComputed(resource, () => parseIfValid(resource));
    });
  }

  return {
    kind: 'kubernetes',
    namespace: options.namespaces?.length === 1 ? options.namespaces[0] : undefined,
    async list(namespace) {
      await synced;
      const findings = findingsByCluster(policies.list(), clock.now());
      return clusters
        .list()
        .filter(({ metadata }) => namespace === '' || metadata.namespace === namespace)
        .map((cluster) => overviewOf(cluster, operationsOf(cluster.metadata), findings, clock.now()))
        .sort(byName);
    },
    async policies(namespace) {
      await Promise.all([policies.synced, clusters.synced]);
      const selecting = policiesByCluster(policies.list());
      return policies
        .list()
        .filter(({ metadata }) => namespace === '' || metadata.namespace === namespace)
        .map((policy) =>
          policyOverview(
            policy,
            (name) => clusters.get({ namespace: policy.metadata.namespace, name }) !== undefined,
            selecting,
            clock.now(),
          ),
        )
        .sort(byName);
    },
    async open({ namespace, cluster: name }) {
      await synced;
      const cluster = findCluster(clusters, { namespace, name });
      return openCluster(options, cluster, () => operationsOf(cluster.metadata));
    },
  };
}

function findCluster(clusters: Cache<TalosCluster>, { namespace, name }: ObjectName): TalosCluster {
  const cluster = clusters.get({ namespace, name });
  if (cluster === undefined) throw new OperationError('not-found', `TalosCluster ${namespace}/${name} not found`);
  return cluster;
}

function openCluster(
  { management, clusters, machines, policies, clock, demand }: KubernetesFleetOptions,
  resource: TalosCluster,
  operations: () => TalosOperation[],
): FleetCluster {
  const { namespace, name } = resource.metadata;
  const store = openKubernetesStore(management, { namespace, name });
  return {
    namespace,
    cluster: name,
    store,
    bundleSecret: resource.spec.bundleSecretRef.name,
    readSource: store.readSource,
    selection: () => clusterSelection({ namespace, name }),
    commandsFor: (operation, remedy) => controllerCommands({ namespace, name }, operation, remedy),
    overview: async () =>
      overviewOf(
        findCluster(clusters, resource.metadata),
        operations(),
        findingsByCluster(policies.list(), clock.now()),
        clock.now(),
      ),
    staleCopies: async () => [COPIES_ELSEWHERE],
    async nodes() {
      demand?.want({ namespace, name });
      const observedAt = clusters.get({ namespace, name })?.status?.observedAt;
      const readAt = observedAt === undefined ? undefined : Date.parse(observedAt);
      return machines
        .ofCluster({ namespace, name })
        .map((machine) => ({ ...nodeOf(machine), readAt }))
        .sort((a, b) => compare(a.role, b.role) || compare(a.name, b.name));
    },
    operations: async () => operations(),
    async peek(wanted) {
      // A new operation may not be in the cache yet.
      const found =
        operations().find(({ metadata }) => metadata.name === wanted) ?? (await store.readOperation(wanted));
      if (found === undefined)
        throw new OperationError('not-found', `operation ${wanted} of cluster ${name} not found`);
      return found;
    },
    async stored(operation) {
      const objects = objectsOf<OperationResource>(management.client, TALOS_OPERATION, namespace);
      const found = await objects.get(operation.metadata.name);
      return found?.metadata.uid === operation.metadata.uid ? found : operation;
    },
    // Never report an operation as stopped, because the controller runs every operation that exists.
    stop: async () => undefined,
    start: (create) => create(),
    resume: () => Promise.resolve(),
    hasPolicy: (policy) => policies.get({ namespace, name: policy }) !== undefined,
    async approve(policy, revision, user) {
      const at = { namespace, name: policy };
      if (pendingApproval(await getPolicy(management.client, at))?.name !== name) {
        throw new OperationError(
          'refused',
          `policy ${policy} has no revision that waits for approval on cluster ${name}`,
        );
      }
      await approveRevision(management.client, at, { revision, user });
    },
  };
}

const { compare } = new Intl.Collator('en', { numeric: true });

function byName(a: ObjectName, b: ObjectName): number {
  return compare(a.namespace, b.namespace) || compare(a.name, b.name);
}

/** Parses an operation, or skips an invalid one so that the rest are still listed. Its status reports the error. */
function parseIfValid(resource: OperationResource): TalosOperation[] {
  try {
    return [parseOperation(resource)];
  } catch (error) {
    if (error instanceof StoreError) return [];
    throw error;
  }
}

function overviewOf(
  cluster: TalosCluster,
  operations: readonly TalosOperation[],
  byPolicies: Map<string, PolicyFindings>,
  now: number,
): ClusterOverview {
  const {
    metadata: { namespace, name },
    status,
  } = cluster;
  const { findings = [], next, conditions } = believedStatus(cluster, now);
  const holding = (wanted: string) => conditions.filter((each) => each.type === wanted && each.status === 'True');
  const unverified = conditions.find(({ reason }) => reason === 'UnverifiedWorkloads')?.message;
  return {
    namespace,
    name,
    materials: materialsIn(status),
    // A status from an earlier Ichor release has no `findings`. Show it as not checked, rather than as healthy.
    checkedAt: status?.findings && status.observedAt,
    findings: withUnverified(findings, unverified),
    next,
    drift: holding('Drifted').map(({ message }) => message),
    // Skip the conditions that are shown elsewhere: the active operation, and a stale status, which is a finding.
    problem: problemIn(conditions.filter((each) => !isRotating(each) && each.reason !== 'StatusStale')),
    backupStale: holding('BundleBackupStale').length > 0,
    activeOperation: activeOperationOf(operations),
    ...(byPolicies.get(`${namespace}/${name}`) ?? { pendingApprovals: [], policyProblems: [] }),
  };
}

function nodeOf({ spec, status }: TalosMachine): NodeOverview {
  const { role = '', address = '', talosVersion = '' } = status ?? {};
  return {
    name: spec.hostname,
    role,
    address,
    talosVersion,
    problem: status ? nodeProblem(status.conditions) : 'Not checked yet',
    unreachable: (status?.conditions ?? []).some((each) => each.status === 'False' && each.reason === 'Unreachable'),
    ...(status?.timedOut && { timedOut: true }),
  };
}

/**
 * A node's problem, or the empty string. During a rotation it comes from the Healthy condition, because Ready then only
 * says that a rotation is running.
 */
function nodeProblem(conditions: readonly ResourceCondition[]): string {
  if (!conditions.some(isRotating)) return problemIn(conditions);
  const healthy = conditions.find(({ type }) => type === 'Healthy');
  return healthy?.status === 'True' ? '' : (healthy?.message ?? 'Unknown');
}

function isRotating({ reason }: ResourceCondition): boolean {
  return reason.endsWith('InProgress');
}

function problemIn(conditions: readonly ResourceCondition[] = []): string {
  return conditions.find(({ type, status }) => type === 'Ready' && status !== 'True')?.message ?? '';
}
