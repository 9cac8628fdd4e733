import { ROTATION_FINALIZER } from '../../../api/v1alpha1/index.ts';
import {
  type OperationResource,
  type Resource,
  statusForResource,
  TALOS_OPERATION,
} from '../../../api/v1alpha1/resources/index.ts';
import { readCompletion } from '../../store/cluster-history.ts';
import { objectsOf, openKubernetesStore } from '../../store/kubernetes/index.ts';
import type { ControllerContext, Reconciler } from '../context.ts';
import { setFinalizer } from '../finalizers.ts';
import { clusterOf } from '../informer.ts';
import { reportObstacle } from './obstacle.ts';
import { isPending, isRestored, isRunning, nextOperation, type Obstacle, obstacleOf } from './order.ts';
import { restoredStatus, UNVERIFIED } from './restored.ts';

/** Explains why an operation has not started, and lets it go if it is deleted. It touches no node and needs no Lease. */
export function pendingReconciler(context: ControllerContext): Reconciler {
  const { clusters, operations, allowedHooks } = context;

  function whyWaiting(operation: OperationResource): Obstacle | undefined {
    const cluster = clusters.get(clusterOf(operation));
    const obstacle = obstacleOf(operation, cluster, allowedHooks);
    const next = nextOperation(operations.ofCluster(clusterOf(operation)), cluster, allowedHooks);
    if (obstacle || next === undefined || next.metadata.uid === operation.metadata.uid) return obstacle;
    const isUrgent = operation.spec.rotation?.compromised && !next.spec.rotation?.compromised;
    const hint = isUrgent ? '; delete it to abort it, if it has not passed its point of no return' : '';
    return { reason: 'ForeignOperation', message: `waiting for operation ${next.metadata.name} to finish${hint}` };
  }

  return {
    name: 'pending-operation',
    concurrency: 4,
    watch(enqueue) {
      const onChange = (changed: Resource): void => {
        for (const { metadata } of operations.ofCluster(clusterOf(changed)).filter(isPending)) enqueue(metadata);
      };
      clusters.onChange(onChange);
      operations.onChange(onChange);
      operations.onChange((operation) => {
        if (isBehind(operation)) enqueue(operation.metadata);
      });
    },
    async reconcile(name) {
      const operation = operations.get(name);
      if (operation === undefined) return undefined;
      const objects = objectsOf<OperationResource>(context.client, TALOS_OPERATION, name.namespace);
      if (isBehind(operation)) {
        await objects.replaceStatus(operation, {
          ...operation.status,
          observedGeneration: operation.metadata.generation,
        });
      }
      if (!isPending(operation)) return undefined;
      if (operation.metadata.deletionTimestamp !== undefined) {
        await setFinalizer(objects, operation, ROTATION_FINALIZER, false);
      } else if (isRestored(operation)) {
        return restore(context, await setFinalizer(objects, operation, ROTATION_FINALIZER, false));
      } else {
        const obstacle = whyWaiting(operation);
        if (obstacle) await reportObstacle(context, operation, obstacle);
      }
      return undefined;
    },
  };
}

/** `kubectl wait` ignores the conditions of a finished operation whose spec was changed afterwards. */
function isBehind(operation: OperationResource): boolean {
  const { status, metadata } = operation;
  return status?.phase === 'Completed' && !isRunning(operation) && status.observedGeneration !== metadata.generation;
}

/** Gives a restored operation its status back. Without evidence it asks again later, as a restore may be under way. */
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
