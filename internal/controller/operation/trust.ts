import { isKubeError } from '../../../pkg/kube/index.ts';
import { openKubernetesStore } from '../../store/kubernetes/index.ts';
import type { ControllerContext, Reconciler } from '../context.ts';
import { clusterOf } from '../informer.ts';
import { isRunning } from './order.ts';

/**
 * Reads the bundle on every replica whenever a rotation of a Kubernetes CA changes stage. If that is the management
 * cluster's own CA, the connection learns the new one, so a standby can still take over once the API servers use it.
 */
export function trustReconciler({ operations, management }: ControllerContext): Reconciler {
  const stages = new Map<string, string>();
  return {
    name: 'management-trust',
    concurrency: 2,
    runsWithOutdatedCrds: true,
    watch(enqueue) {
      operations.onChange((operation) => {
        const { metadata, status } = operation;
        if (!status?.caRotation.targets.includes('kubernetes')) return;
        const before = stages.get(metadata.uid);
        if (isRunning(operation) && operations.get(metadata)) stages.set(metadata.uid, status.stage);
        else stages.delete(metadata.uid);
        if (stages.get(metadata.uid) !== before) enqueue(clusterOf(operation));
      });
    },
    async reconcile(name) {
      try {
        await openKubernetesStore(management, name).readState();
      } catch (error) {
        // Retry only Kubernetes API errors. The other reconcilers report a missing or invalid bundle.
        if (isKubeError(error)) throw error;
      }
      return undefined;
    },
  };
}
