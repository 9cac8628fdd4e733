import { restartPolicyOf, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import type { ClusterStore } from '../../store/index.ts';

/**
 * Whether the switch is blocked on a step that the plan left to the owner. Without `--follow`, a run ends there, as it
 * does at the hand-off.
 */
export async function isOwnersTurn(store: ClusterStore, { metadata, spec, status }: TalosOperation): Promise<boolean> {
  if (status.observedGeneration !== metadata.generation || metadata.deletionTimestamp !== undefined) return false;
  // An owner who chose `Wait` expects to wait.
  if (status.reason === 'AwaitingWorkloadRestarts') return restartPolicyOf(spec) === 'Needed';
  if (status.reason !== 'AwaitingExport' || status.phase !== 'Paused') return false;
  // After an export, the status keeps the block until the controller looks again.
  return (await store.readKeyExport?.())?.isExported !== true;
}
