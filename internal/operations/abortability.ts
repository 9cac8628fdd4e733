import {
  type Abandonable,
  isRepair,
  type OperationStage,
  operationAbandonable,
  type TalosOperation,
} from '../../api/v1alpha1/index.ts';
import { abandonableNow } from '../rotation/position.ts';
import { contextOf } from '../rotation/tracks.ts';
import type { ClusterView } from './cluster-view.ts';

/**
 * Whether an operation can still be aborted. Given `view`, it also reads the nodes, which may be at a later stage than
 * an outdated store shows. If they cannot be read, the stored stage decides.
 */
export async function abortability(
  operation: TalosOperation,
  view?: ClusterView,
): Promise<Abandonable & { readonly stage: OperationStage }> {
  const stored = { ...operationAbandonable(operation), stage: operation.status.stage };
  if (!stored.abandonable || isRepair(operation.spec)) return stored;
  const observation = await view?.observe(operation).catch(() => undefined);
  return observation ? abandonableNow(contextOf(observation)) : stored;
}
