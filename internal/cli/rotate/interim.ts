import { type TalosOperation, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import type { ClusterStore } from '../../store/index.ts';
import { readPartialRotation } from '../../store/source-bundle.ts';

/** Whether a finished rotation to a bundle has ended on generated secrets, as the first one after a lost rotation may. */
export async function wasInterim(store: ClusterStore, operation: TalosOperation): Promise<boolean> {
  if (operation.spec.rotation?.to === undefined) return false;
  const partial = await readPartialRotation(store, (await store.readState()).bundle);
  return targetsOfOperation(operation).some((target) => partial?.remaining.includes(target));
}
