import { ROTATION_FINALIZER } from '../../../api/v1alpha1/index.ts';
import {
  type OperationResource,
  type Resource,
  statusForResource,
  TALOS_OPERATION,
} from '../../../api/v1alpha1/resources/index.ts';
import { objectsOf, parseOperation } from '../../store/kubernetes/index.ts';
import type { ControllerContext, Reconciler } from '../context.ts';
import { setFinalizer } from '../finalizers.ts';
import { clusterOf } from '../informer.ts';
import { reportObstacle } from './obstacle.ts';
import { isPending, isRestored, nextOperation, type Obstacle, obstacleOf } from './order.ts';

/** Explains why an operation has not started, and lets it go if it is deleted. It touches no node and needs no Lease. */
export function pendingReconciler(context: ControllerContext): Reconciler {
  const { clusters, operations, allowedHooks } = context;

  function whyWaiting(operation: OperationResource): Obstacle | undefined {
    const cluster = clusters.get(clusterOf(operation));
    const obstacle = obstacleOf(operation, cluster, allowedHooks);
    const next = nextOperation(operations.ofCluster(clusterOf(operation)), cluster, allowedHooks);
    if (obstacle || next === undefined || next.metadata.uid === operation.metadata.uid) return obstacle;
    return { reason: 'ForeignOperation', message: `waiting for operation ${next.metadata.name} to finish` };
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
    },
    async reconcile(name) {
      const operation = operations.get(name);
      if (operation === undefined || !isPending(operation)) return undefined;
      const objects = objectsOf<OperationResource>(context.client, TALOS_OPERATION, name.namespace);
      if (operation.metadata.deletionTimestamp !== undefined) {
        await setFinalizer(objects, operation, ROTATION_FINALIZER, false);
      } else if (isRestored(operation)) {
        const status = statusForResource(parseOperation(operation).status, operation.metadata.creationTimestamp);
        await objects.replaceStatus(await setFinalizer(objects, operation, ROTATION_FINALIZER, false), status);
      } else {
        const obstacle = whyWaiting(operation);
        if (obstacle) await reportObstacle(context, operation, obstacle);
      }
      return undefined;
    },
  };
}
