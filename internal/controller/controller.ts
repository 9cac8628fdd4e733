import { setMaxListeners } from 'node:events';
import { Registry } from 'prom-client';
import { TALOS_CLUSTER, TALOS_MACHINE, TALOS_OPERATION } from '../../api/v1alpha1/resources/index.ts';
import { isKubeError } from '../../pkg/kube/index.ts';
import { LogPace } from '../operations/workloads/log-pace.ts';
import { StaleOperationError } from '../store/index.ts';
import { createReadingDemand } from './cluster/demand.ts';
import { clusterReconciler } from './cluster/reconciler.ts';
import { staleStatusReconciler } from './cluster/stale-status.ts';
import type { ControllerContext, ControllerOptions, Reconciler } from './context.ts';
import { CRD_RECHECK_MS, startCrdCheck } from './crds/check.ts';
import { howToApplyCrds } from './crds/install.ts';
import { createEventRecorder } from './events.ts';
import { startInformer } from './informer.ts';
import { createLeases } from './leases.ts';
import { registerMetrics } from './metrics.ts';
import { registerOutcomeMetrics } from './operation/outcome-metrics.ts';
import { pendingReconciler } from './operation/pending.ts';
import { operationReconciler } from './operation/reconciler.ts';
import { trustReconciler } from './operation/trust.ts';
import { policyReconciler } from './policy/reconciler.ts';
import { createQueue, keyOf, type WorkQueue } from './queue.ts';

const RECONCILERS: readonly ((context: ControllerContext) => Reconciler)[] = [
  clusterReconciler,
  operationReconciler,
  pendingReconciler,
  policyReconciler,
  staleStatusReconciler,
  trustReconciler,
];

const STARTING = `waiting for the API server, which may lack the CRDs. ${howToApplyCrds()}`;

/** How soon to reconcile again after a write conflict. */
const AFTER_CONFLICT_MS = 500;

/** How long a shutdown waits for running steps. After that, the next Lease holder resumes them as after a crash. */
const SHUTDOWN_MS = 10_000;

/** One running replica. Disposing of it lets the current steps finish and releases the Leases. */
export interface Controller extends AsyncDisposable {
  readonly context: ControllerContext;
  /**
   * Why the readiness probe fails, or `undefined` if the caches are filled and the CRDs are current. An API server
   * restart does not affect readiness.
   */
  whyNotReady(): string | undefined;
}

export function startController(options: ControllerOptions): Controller {
  const { management, clock, log } = options;
  const { client } = management;
  const stopping = new AbortController();
  const { signal } = stopping;
  setMaxListeners(0, signal);
  const shared = { ...options, client, signal };
  const context: ControllerContext = {
    ...shared,
    clusters: startInformer(TALOS_CLUSTER, shared),
    machines: startInformer(TALOS_MACHINE, shared),
    operations: startInformer(TALOS_OPERATION, shared),
    leases: createLeases(client, clock, options.identity),
    events: createEventRecorder(client, options),
    registry: new Registry(),
    logPace: new LogPace(),
    demand: createReadingDemand(clock),
  };
  const queues = new Map<string, WorkQueue>();
  const crds = startCrdCheck(context);
  let isSynced = false;
  const { clusters, machines, operations } = context;
  const synced = Promise.all([clusters.synced, machines.synced, operations.synced, crds.tried]).then(() => {
    isSynced = true;
    if (crds.problem() === undefined)
      log.info('controller ready', { identity: options.identity, clusters: clusters.list().length });
  });
  const whyNotReady = (): string | undefined =>
    signal.aborted ? 'stopping' : (crds.problem() ?? (isSynced ? undefined : STARTING));
  const reconciles = registerMetrics(context, queues, () => whyNotReady() === undefined);
  registerOutcomeMetrics(context);

  for (const reconciler of RECONCILERS.map((create) => create(context))) {
    const { name: controller, concurrency } = reconciler;
    const queue = createQueue({
      ...{ clock, signal, concurrency },
      async reconcile(object) {
        // With outdated CRDs this replica could not record progress, so it leaves the clusters to the previous release.
        if (crds.problem() !== undefined && !reconciler.runsWithOutdatedCrds) return CRD_RECHECK_MS;
        try {
          const next = await reconciler.reconcile(object);
          reconciles.inc({ controller, result: 'success' });
          return next;
        } catch (error) {
          if (signal.aborted || isConflict(error)) return AFTER_CONFLICT_MS;
          reconciles.inc({ controller, result: 'error' });
          log.warn('reconcile failed; retrying', { controller, object: keyOf(object), error: String(error) });
          throw error;
        }
      },
    });
    queues.set(controller, queue);
    reconciler.watch((object) => void synced.then(() => queue.add(object)));
  }

  return {
    context,
    whyNotReady,
    async [Symbol.asyncDispose]() {
      if (signal.aborted) return;
      stopping.abort();
      const drained = Promise.all([...queues.values()].map((queue) => queue.drained())).then(() => true);
      const until = clock.monotonic() + SHUTDOWN_MS;
      // Wait only for work that holds a Lease. Reading an unreachable node would delay the drain of this pod's node.
      do {
        if (await Promise.race([drained, clock.sleep(500)])) return;
      } while (context.leases.held() > 0 && clock.monotonic() < until);
    },
  };
}

function isConflict(error: unknown): boolean {
  return error instanceof StaleOperationError || isKubeError(error, 'conflict', 'already-exists');
}
