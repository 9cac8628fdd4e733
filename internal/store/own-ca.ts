import type { TalosOperation } from '../../api/v1alpha1/index.ts';
import type { OwnCa } from '../rotation/observation.ts';
import type { ClusterStore } from './store.ts';

/**
 * Reads whether an export holds the new Kubernetes CA, if the operation is at the hand-off of the controller's own
 * cluster. The caller has read the store's state.
 */
export async function readOwnCa(
  store: Pick<ClusterStore, 'isInside' | 'isCaRecordExported'>,
  { status }: TalosOperation,
): Promise<OwnCa | undefined> {
  const isAtHandOff = status.stage === 'AwaitingCredentials' && status.caRotation.targets.includes('kubernetes');
  return isAtHandOff && store.isInside?.() ? { isExported: (await store.isCaRecordExported?.()) === true } : undefined;
}
