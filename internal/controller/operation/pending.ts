import { isRepair, operationAbandonable, ROTATION_FINALIZER } from '../../../api/v1alpha1/index.ts';
import {
  type OperationResource,
  type Resource,
  statusForResource,
  TALOS_OPERATION,
} from '../../../api/v1alpha1/resources/index.ts';
import { blocksNothing, isBlocked, isLeakResponse } from '../../rotation/queue.ts';
import { readCompletion } from '../../store/cluster-history.ts';
import { type KubernetesStore, objectsOf, openKubernetesStore, parseOperation } from '../../store/kubernetes/index.ts';
import type { ControllerContext, Reconciler } from '../context.ts';
import { setFinalizer } from '../finalizers.ts';
import { clusterOf } from '../informer.ts';
import { keyOf } from '../queue.ts';
import { declareOnce, endIfOvertaken } from './declared-leak.ts';
import { preempt } from './leak.ts';
import { reportLaterRelease, reportObstacle } from './obstacle.ts';
import { isPendingOperation, isRestored, isRunning, nextOperation, type Obstacle, obstacleOf } from './order.ts';
import { restoredStatus, UNVERIFIED } from './restored.ts';
import { keyOwnerAmong } from './turns.ts';

/** How soon a leak response that has failed its start checks is checked again. */
const RECHECK_MS = 10_000;

/**
 * Reports why an operation has not started, removes its finalizer if it is deleted, and lets a leak response preempt a
 * running operation. It changes no node and needs no Lease.
 */
export function pendingReconciler(context: ControllerContext): Reconciler {
  const { clusters, operations, allowedHooks, clock } = context;
  /**
   * Cached checks, by cluster and operation. The running operation updates its status far more often than the nodes
   * should be read.
   */
  const checks = new Map<string, { readonly inputs: string; readonly until: number; readonly obstacle: Obstacle }>();

  /** The uid of each waiting leak response whose leak this replica has recorded. */
  const declared = new Map<string, string>();

  /** Updates the status of a waiting operation, and returns when to check it again. */
  async function report(operation: OperationResource): Promise<number | undefined> {
    if (reportLaterRelease(context, operation) || (await endIfOvertaken(context, operation))) return undefined;
    await declareOnce(context, operation, declared);
    const obstacle = await whyWaiting(operation);
    if (obstacle) await reportObstacle(context, operation, obstacle);
    return isLeakResponse(operation) ? RECHECK_MS : undefined;
  }

  async function whyWaiting(operation: OperationResource): Promise<Obstacle | undefined> {
    const cluster = clusters.get(clusterOf(operation));
    const obstacle = isPendingOperation(operation) ? obstacleOf(operation, cluster, allowedHooks) : undefined;
    if (obstacle) return obstacle;
    const all = operations.ofCluster(clusterOf(operation));
    const store = openKubernetesStore(context.management, {
      ...clusterOf(operation),
      registered: () => clusters.list(),
    });
    const keyOwner = isLeakResponse(operation) ? await keyOwnerAmong(store, all) : undefined;
    const next = nextOperation(all, cluster, allowedHooks, { keyOwner });
    if (next === undefined || next.metadata.uid === operation.metadata.uid) return undefined;
    const holdsCluster = isRunning(next) && (!blocksNothing(next) || next.metadata.uid === keyOwner);
    const isUrgent = isLeakResponse(operation) && !operation.spec.paused;
    if (isUrgent && !isLeakResponse(next) && holdsCluster) return goAhead(store, operation, next);
    // Report nothing here if no other operation holds this one up. `operationReconciler` reports refusals.
    if (!isPendingOperation(operation) || (!holdsCluster && (blocksNothing(operation) || blocksNothing(next))))
      return undefined;
    return waitingFor(operation, next);
  }

  async function goAhead(
    store: KubernetesStore,
    response: OperationResource,
    next: OperationResource,
  ): Promise<Obstacle | undefined> {
    const ahead = parseOperation(next);
    // Do not interrupt a repair for a leak response that has started and is blocked: it may need that repair.
    if (isRepair(ahead.spec) && !isPendingOperation(response)) return undefined;
    const { uid, generation } = response.metadata;
    const isHalted = ahead.status.phase === 'Paused';
    const inputs = [uid, generation, ahead.metadata.uid, operationAbandonable(ahead).abandonable, isHalted].join();
    let check = checks.get(keyOf(response.metadata));
    if (check?.inputs !== inputs || clock.monotonic() >= check.until) {
      const obstacle = await preempt(context, store, response, ahead);
      const lastsMs = obstacle.reason === 'ForeignOperation' ? Number.POSITIVE_INFINITY : RECHECK_MS;
      check = { inputs, obstacle, until: clock.monotonic() + lastsMs };
      checks.set(keyOf(response.metadata), check);
    }
    const { reason, message } = check.obstacle;
    // If a leak response has passed its check, keep its status when a recheck cannot read the cluster. The running
    // operation restarts API servers, and must still finish quickly.
    const wasAdmitted =
      response.status?.reason === 'ForeignOperation' && response.status.observedGeneration === generation;
    if (reason === 'CallFailed' && wasAdmitted) return undefined;
    if (reason !== 'ForeignOperation' || !isHalted) return check.obstacle;
    return {
      ...check.obstacle,
      message: `${message} It is ${isBlocked(ahead) ? 'blocked' : 'paused'} (${ahead.status.reason}); its status has the remedies.`,
    };
  }

  return {
    name: 'pending-operation',
    concurrency: 4,
    watch(enqueue) {
      const onChange = (changed: Resource): void => {
        for (const { metadata } of operations.ofCluster(clusterOf(changed)).filter(isWaiting)) enqueue(metadata);
      };
      clusters.onChange(onChange);
      operations.onChange(onChange);
      operations.onChange((operation) => {
        if (isBehind(operation)) enqueue(operation.metadata);
      });
    },
    async reconcile(name) {
      const operation = operations.get(name);
      if (operation === undefined || !isWaiting(operation))
        for (const each of [checks, declared]) each.delete(keyOf(name));
      if (operation === undefined) return undefined;
      const objects = objectsOf<OperationResource>(context.client, TALOS_OPERATION, name.namespace);
      if (isBehind(operation)) {
        await objects.replaceStatus(operation, {
          ...operation.status,
          observedGeneration: operation.metadata.generation,
        });
      }
      if (!isWaiting(operation)) return undefined;
      if (operation.metadata.deletionTimestamp !== undefined) {
        await setFinalizer(objects, operation, ROTATION_FINALIZER, false);
      } else if (isRestored(operation)) {
        return restore(context, await setFinalizer(objects, operation, ROTATION_FINALIZER, false));
      } else {
        return report(operation);
      }
      return undefined;
    },
  };
}

function waitingFor(operation: OperationResource, next: OperationResource): Obstacle {
  const advice = isLeakResponse(operation) && isLeakResponse(next) ? `. ${SECOND_LEAK}` : '';
  return {
    reason: 'ForeignOperation',
    message: `waiting for operation ${next.metadata.name} to finish${heldBy(next)}${advice}`,
  };
}

/** Says what a person must do before an operation can finish. */
function heldBy(operation: OperationResource): string {
  const reason = operation.status?.reason ?? '';
  const state = isBlocked(operation) ? `blocked (${reason})` : HELD_STATES[reason];
  return state === undefined ? '' : `. That one is ${state}; see its status.advice`;
}

const HELD_STATES: Readonly<Record<string, string>> = {
  AwaitingCredentials: 'waiting for someone to complete the hand-off',
  WaitingApproval: 'waiting for approval',
  PausedByUser: 'paused',
};

const SECOND_LEAK =
  'If the secrets have leaked again since it started, its new ones have leaked too: delete it, and let this one rotate all secrets';

/** Whether an operation has not started, or is a leak response that may have to preempt one that started meanwhile. */
function isWaiting(operation: OperationResource): boolean {
  const isAside = isLeakResponse(operation) && blocksNothing(operation) && !operation.metadata.deletionTimestamp;
  return isPendingOperation(operation) || isAside;
}

/** Whether a completed operation's observedGeneration is out of date. `kubectl wait` then ignores its conditions. */
function isBehind(operation: OperationResource): boolean {
  const { status, metadata } = operation;
  return status?.phase === 'Completed' && !isRunning(operation) && status.observedGeneration !== metadata.generation;
}

/**
 * Rebuilds the status of an operation restored from a backup. If the store has no record of its completion, it retries
 * later, because the restore may still be running.
 */
async function restore(context: ControllerContext, operation: OperationResource): Promise<number | undefined> {
  const { namespace, name, creationTimestamp } = operation.metadata;
  const store = openKubernetesStore(context.management, clusterOf(operation));
  const status = restoredStatus(operation, await readCompletion(store, name));
  if (status === undefined) {
    await reportObstacle(context, operation, UNVERIFIED);
    return context.resyncMs;
  }
  const objects = objectsOf(context.client, TALOS_OPERATION, namespace);
  await objects.replaceStatus(operation, statusForResource(status, creationTimestamp));
  return undefined;
}
