import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import type { HandOff } from '../../rotation/owner-steps/before-switch.ts';
import { listedWorkloads } from '../../rotation/workloads/switch-hold.ts';
import { readHandOff } from '../../store/owner-steps.ts';
import type { ClusterContext } from '../cluster-view.ts';

/**
 * The hand-off with the workloads as they are now, because no process may have run since the list was stored. If the
 * pods cannot be read, the stored list stays.
 */
export async function currentHandOff(
  { store, view }: Pick<ClusterContext, 'store' | 'view'>,
  operation: TalosOperation,
): Promise<HandOff> {
  const { status } = operation;
  const live = status.caRotation.staleWorkloads?.total
    ? (await view.observe(operation)).kubernetes.stalePods
    : undefined;
  if (!live?.known) return readHandOff(store, operation);
  const caRotation = { ...status.caRotation, staleWorkloads: listedWorkloads(operation, live.value) };
  return readHandOff(store, { ...operation, status: { ...status, caRotation } });
}
