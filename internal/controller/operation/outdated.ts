import { type TalosOperation, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import { createClusterView } from '../../operations/cluster-view.ts';
import { outdatedForWrite } from '../../operations/status/outdated.ts';
import { observeNodes } from '../../operations/status/read-assessment.ts';
import type { KubernetesStore } from '../../store/kubernetes/index.ts';
import type { ControllerContext } from '../context.ts';
import type { Obstacle } from './order.ts';

/** Refuses to start from a bundle that the control planes have moved on from, as the CLI does. */
export async function outdatedBundle(
  { connections, clock }: ControllerContext,
  store: KubernetesStore,
  operation: TalosOperation,
): Promise<Obstacle | undefined> {
  using view = createClusterView({ store, connections, clock });
  const { machines } = await observeNodes(view, clock.now());
  const takesKeys = targetsOfOperation(operation).includes('etcd-encryption');
  const found = await outdatedForWrite({ store, view }, machines, { takesKeys });
  return (
    found && {
      reason: 'BundleMismatch',
      message: found.message,
      remedies: [{ action: 'fix', description: found.advice }],
    }
  );
}
