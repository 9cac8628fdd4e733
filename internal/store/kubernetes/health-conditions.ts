import {
  HEALTH_CONDITIONS,
  type OperationResourceStatus,
  stampConditions,
} from '../../../api/v1alpha1/resources/index.ts';
import { isBlocked } from '../../rotation/queue.ts';

/** The condition by which kstatus sees an operation as in progress or failed. A completed one has neither. */
function healthType(status: OperationResourceStatus): (typeof HEALTH_CONDITIONS)[number] | undefined {
  if (status.phase === 'Completed') return undefined;
  return isBlocked({ status }) ? 'Stalled' : 'Reconciling';
}

function isHealthCondition({ type }: { readonly type: string }): boolean {
  return HEALTH_CONDITIONS.some((each) => each === type);
}

/** The status with the condition that Flux and `helm --wait` read. `since` is its time if it is new. */
export function withHealthCondition(status: OperationResourceStatus, since: number): OperationResourceStatus {
  const { conditions, reason, message } = status;
  const type = healthType(status);
  const health = type ? stampConditions(conditions, [{ type, status: 'True', reason, message }], since) : [];
  return { ...status, conditions: [...conditions.filter((each) => !isHealthCondition(each)), ...health] };
}

/** Whether a status lacks its Reconciling or Stalled condition, as in earlier releases. kstatus reads that as done. */
export function lacksHealthCondition(status: OperationResourceStatus): boolean {
  return status.observedGeneration > 0 && status.conditions.find(isHealthCondition)?.type !== healthType(status);
}
