import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import { deadTokens } from '../../operations/admission/dead-tokens.ts';
import { createClusterView } from '../../operations/cluster-view.ts';
import { outdatedForWrite } from '../../operations/recovery/outdated-store.ts';
import { observeNodes } from '../../operations/status/observe-nodes.ts';
import type { KubernetesStore } from '../../store/kubernetes/index.ts';
import type { ControllerContext } from '../context.ts';
import type { Obstacle } from './order.ts';

/** The checks of the CLI's plan that read the nodes: an outdated bundle, and a join token that does not work. */
export async function nodeObstacle(
  { connections, clock }: ControllerContext,
  store: KubernetesStore,
  operation: TalosOperation,
): Promise<Obstacle | undefined> {
  using view = createClusterView({ store, connections, clock });
  const { machines } = await observeNodes(view, clock.now());
  const outdated = await outdatedForWrite({ store, view }, machines, operation);
  const found = outdated ?? (await deadTokens(view, operation, machines));
  return (
    found && {
      reason: outdated ? 'BundleMismatch' : 'ForeignConfiguration',
      message: found.message,
      remedies: [{ action: 'fix', description: found.advice }],
    }
  );
}
