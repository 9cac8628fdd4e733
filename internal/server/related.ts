import { POLICY_LABEL } from '../../api/v1alpha1/confirmations.ts';
import { subjectOf, type TalosOperation } from '../../api/v1alpha1/index.ts';
import { readAborts, tookPlaceOf } from '../operations/finished-abort.ts';
import type { FleetCluster } from '../operations/fleet/fleet.ts';
import { hurryingResponse } from '../operations/recovery/hurry.ts';
import { newerHandOff } from '../rotation/owner-steps/before-switch.ts';
import { isLeakResponse } from '../rotation/queue.ts';

/** What an operation's page says about other objects. proto/ichor/v1/operation.proto describes the first two fields. */
export interface Related {
  readonly newerHandoff: string;
  readonly replacedBy: string;
  /** The policy whose approval the operation waits for, if it has been deleted. */
  readonly deletedPolicy: string | undefined;
}

export async function relatedTo(cluster: FleetCluster, operation: TalosOperation): Promise<Related> {
  const all = [...(await cluster.operations())];
  const { metadata, status } = operation;
  const policy = status.reason === 'WaitingApproval' ? metadata.annotations[POLICY_LABEL] : undefined;
  return {
    newerHandoff: newerHandOff(operation, all)?.metadata.name ?? '',
    replacedBy: (await hurryingResponse({ listOperations: async () => all }, operation))?.metadata.name ?? '',
    deletedPolicy: policy !== undefined && cluster.hasPolicy?.(policy) === false ? policy : undefined,
  };
}

/** The operation that a leak response waits for, or has aborted. */
export async function replacedOperation({ store }: FleetCluster, operation: TalosOperation): Promise<string> {
  if (!isLeakResponse(operation)) return '';
  const { status } = operation;
  const ahead = status.reason === 'ForeignOperation' ? subjectOf(status).admittedBehind : undefined;
  return ahead ?? (await readAborts(store).catch(() => [])).find((each) => tookPlaceOf(operation, each))?.name ?? '';
}
