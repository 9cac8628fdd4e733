import { ROTATION_FINALIZER } from '../../../api/v1alpha1/index.ts';
import {
  CLUSTER_FINALIZER,
  type OperationResource,
  TALOS_CLUSTER,
  TALOS_OPERATION,
  type TalosCluster,
} from '../../../api/v1alpha1/resources/index.ts';
import { messageOf } from '../../../pkg/errors/index.ts';
import { isKubeError } from '../../../pkg/kube/index.ts';
import { createClusterView } from '../../operations/cluster-view.ts';
import { BLOCKED_RECHECK_MS } from '../../rotation/decision.ts';
import { pendingRetirements } from '../../rotation/membership/retirements.ts';
import { blocksNothing, lacksSourceCopy } from '../../rotation/queue.ts';
import { StaleOperationError, StoreError } from '../../store/index.ts';
import {
  clusterLease,
  type KubernetesStore,
  listForCluster,
  type ObjectName,
  objectsOf,
  openKubernetesStore,
  parseOperation,
} from '../../store/kubernetes/index.ts';
import { saveSourceBundle } from '../../store/source-bundle.ts';
import { isBundleProblem } from '../bundle-problem.ts';
import type { ControllerContext, Reconciler } from '../context.ts';
import { setFinalizer } from '../finalizers.ts';
import { clusterOf } from '../informer.ts';
import type { HeldLease } from '../leases.ts';
import { keyOf, pause } from '../queue.ts';
import { endIfOvertaken } from './declared-leak.ts';
import { reportLaterRelease, reportObstacle } from './obstacle.ts';
import { isPendingOperation, nextOperation, type Obstacle } from './order.ts';
import { reportPlanWarnings } from './plan-warnings.ts';
import { runEngine } from './run.ts';
import type { Resolved } from './source.ts';
import { checkStart } from './start-checks.ts';
import { keyOwnerAmong } from './turns.ts';

/** How often a standby replica reads the Lease. */
const STANDBY_MS = 2_000;
const BLOCKED_MS = 5_000;

/** How long the controller leaves the Lease free for an operation that only the CLI or a later release can run. */
const LEFT_TO_CLI_MS = 120_000;

/**
 * A replica waits this long for each Lease that it holds before it acquires another, so the least busy replica wins.
 */
const YIELD_MS = 100;
const LONGEST_YIELD_MS = 2_000;

/** Runs the operations of a cluster one after the other, under the cluster's Lease. Clusters never wait for each other. */
export function operationReconciler(context: ControllerContext): Reconciler {
  const { clusters, operations, leases, clock, signal } = context;
  return {
    name: 'operation',
    concurrency: Number.POSITIVE_INFINITY,
    watch(enqueue) {
      clusters.onChange(({ metadata }) => enqueue(metadata));
      operations.onChange((operation) => enqueue(clusterOf(operation)));
    },
    async reconcile(name) {
      const cluster = clusters.get(name);
      const next = nextOperation(operations.ofCluster(name), cluster, context.allowedHooks);
      if (next === undefined && !cluster?.metadata.finalizers?.includes(CLUSTER_FINALIZER)) return undefined;
      await pause(clock, Math.min((leases.held() + Math.random()) * YIELD_MS, LONGEST_YIELD_MS), signal);
      if (signal.aborted) return undefined;
      const outcome = await runUnderLease(context, name);
      if (typeof outcome !== 'object') return outcome;
      // Pause, because writing the refusal to the status requeues the cluster immediately.
      await pause(clock, BLOCKED_MS, signal);
      return outcome.recheckMs - BLOCKED_MS;
    },
  };
}

/** What one holder of the Lease has done so far. */
interface Round {
  /** The uid of the operation that ran last. */
  last?: string;
  /** The operations tried since the Lease was acquired, each with its phase at that time. */
  readonly tried: Set<string>;
  recheckMs: number;
}

/**
 * Acquires the cluster's Lease, runs its operations, and returns the delay until the next reconcile. If all remaining
 * operations were tried and cannot start, it releases the Lease and returns what was tried instead.
 */
async function runUnderLease(context: ControllerContext, name: ObjectName): Promise<number | Round | undefined> {
  const { leases, signal } = context;
  await using lease = await leases.tryAcquire(clusterLease(name));
  if (lease === undefined) return STANDBY_MS;
  const stop = AbortSignal.any([signal, lease.lost]);
  const round: Round = { tried: new Set(), recheckMs: BLOCKED_RECHECK_MS };
  while (!stop.aborted) {
    const outcome = await runNext({ ...context, signal: stop }, name, lease, round);
    if (outcome === 'none') return undefined;
    if (outcome === 'left-to-cli') return LEFT_TO_CLI_MS;
    if (outcome === 'all-tried') return round;
  }
  context.log.info(signal.aborted ? 'releasing the Lease' : 'lost the Lease', { cluster: keyOf(name) });
  return 0;
}

/** Gives one operation its turn. Reads from the API server: the cache may predate the last holder's writes. */
async function runNext(
  context: ControllerContext,
  name: ObjectName,
  lease: HeldLease,
  round: Round,
): Promise<'ran' | 'none' | 'all-tried' | 'left-to-cli'> {
  const { client, clock, signal } = context;
  const clusters = objectsOf<TalosCluster>(client, TALOS_CLUSTER, name.namespace);
  const operations = objectsOf<OperationResource>(client, TALOS_OPERATION, name.namespace);
  const cluster = await clusters.get(name.name);
  const store = openKubernetesStore(context.management, {
    ...name,
    lock: lease,
    registered: () => context.clusters.list(),
    retry: { clock, signal, windowMs: 15_000 },
  });
  const listed = await listForCluster(operations, name.name);
  const next = nextOperation(listed, cluster, context.allowedHooks, {
    last: round.last,
    keyOwner: await keyOwnerAmong(store, listed),
  });
  if (cluster) await setFinalizer(clusters, cluster, CLUSTER_FINALIZER, next !== undefined);
  if (next === undefined) return 'none';

  if (reportLaterRelease(context, next)) return 'left-to-cli';
  const turn = `${next.metadata.uid} ${next.status?.phase}`;
  if (isUnstarted(next) && blocksNothing(next) && round.tried.has(turn)) return 'all-tried';
  round.tried.add(turn);
  round.last = next.metadata.uid;
  return takeTurn(context, store, next, round);
}

/** Whether an operation has changed nothing yet, and so must pass the start checks before the engine runs it. */
function isUnstarted(operation: OperationResource): boolean {
  return (
    (isPendingOperation(operation) || blocksNothing(operation)) && operation.metadata.deletionTimestamp === undefined
  );
}

async function takeTurn(
  context: ControllerContext,
  store: KubernetesStore,
  next: OperationResource,
  round: Round,
): Promise<'ran' | 'left-to-cli'> {
  const { client, clock, signal } = context;
  const operations = objectsOf<OperationResource>(client, TALOS_OPERATION, store.namespace);
  if (isUnstarted(next) && (await endIfOvertaken(context, next))) return 'ran';
  if (isUnstarted(next) && next.spec.paused && next.status?.reason === 'PausedByUser') return 'ran';
  try {
    // An operation without a usable bundle stays pending, so that it can simply be deleted.
    await store.readState();
    const { obstacle: refusal, ...found } = isUnstarted(next) ? await prepare(context, store, next) : {};
    if (refusal) {
      await reportObstacle(context, next, refusal);
      // Retry sooner after a refusal without remedies. It occurs before any node is read, so the retry is cheap.
      if (refusal.remedies === undefined) round.recheckMs = BLOCKED_MS;
      if (refusal.reason === 'ForeignOperation') await pause(clock, BLOCKED_MS, signal);
      return 'ran';
    }
    const operation = parseOperation(await setFinalizer(operations, next, ROTATION_FINALIZER, true));
    if (isPendingOperation(next) || found.source !== undefined) {
      const started = { phase: 'InProgress', reason: 'Starting', message: 'running preflight checks' } as const;
      const status = { ...operation.status, ...started, ...found, conditions: [] };
      await reportPlanWarnings(context, store, next, await store.updateOperation(operation, { status }));
    }
    if ((await runEngine(context, store, next)) === 'cli') return 'left-to-cli';
  } catch (error) {
    if (signal.aborted) return 'ran';
    const obstacle = obstacleFrom(error, store);
    const current = obstacle && (await operations.get(next.metadata.name));
    if (!obstacle || !current) throw error;
    await reportObstacle(context, current, obstacle);
    round.recheckMs = BLOCKED_MS;
    await pause(clock, BLOCKED_MS, signal);
  }
  return 'ran';
}

async function prepare(
  context: ControllerContext,
  store: KubernetesStore,
  operation: OperationResource,
): Promise<Omit<Resolved, 'bundle'>> {
  using view = createClusterView({ store, connections: context.connections, clock: context.clock });
  const { bundle, obstacle, isPreflight, ...found } = await checkStart(context, { store, view }, operation);
  // Leave a new operation's failed preflight for the engine to report, unless starting the engine would first copy the
  // keys from the operation's source Secret into the store.
  const isNew = isPendingOperation(operation) && !lacksSourceCopy(operation);
  // Also run the engine if it has to pause the operation or retire a node, because it does both before the preflight.
  const isEngines = isNew || operation.spec.paused || pendingRetirements(parseOperation(operation)).length > 0;
  if (obstacle && !isPreflight) return { obstacle };
  if (obstacle && !isEngines) return { obstacle: { ...obstacle, phase: 'Paused' } };
  // Save a copy of the source bundle, because its Secret is never read again.
  if (bundle) await saveSourceBundle(store, bundle);
  return found;
}

/** Converts an error to an obstacle. Returns undefined for errors that a retry resolves. */
function obstacleFrom(error: unknown, cluster: ObjectName): Obstacle | undefined {
  if (error instanceof StaleOperationError) return undefined;
  if (isKubeError(error) && !isKubeError(error, 'forbidden', 'invalid')) return undefined;
  const message = messageOf(error);
  if (error instanceof StoreError && error.path === `TalosCluster ${keyOf(cluster)}` && error.kind === 'missing') {
    return { reason: 'ClusterNotFound', message };
  }
  if (error instanceof StoreError && error.kind === 'locked') return { reason: 'ForeignOperation', message };
  return { reason: isBundleProblem(error) ? 'BundleUnavailable' : 'CallFailed', message };
}
