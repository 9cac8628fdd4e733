import type { TalosOperation } from '../../api/v1alpha1/index.ts';
import type { AuditEntry } from '../store/index.ts';
import type { ClusterContext } from './cluster-view.ts';

const USER_ACTION = 'user-action';

/** The effect of a user's deletion or abort. */
export const USER_ABORT = 'user-abort';

/** How the message of a user's deletion or abort ends. */
export const DELETED = 'deleted the operation';

/** Adds what a user did to the cluster's audit trail. `message` names the user. */
export function auditUserAction(
  { store, clock }: Omit<ClusterContext, 'view'>,
  { metadata, status }: TalosOperation,
  message: string,
  effect: typeof USER_ACTION | typeof USER_ABORT = USER_ACTION,
): Promise<void> {
  const time = new Date(clock.now()).toISOString();
  return store.appendAudit({
    time,
    operation: metadata.name,
    stage: status.stage,
    effect,
    phase: 'after',
    outcome: 'ok',
    message,
  });
}

export function isUserAction({ effect }: AuditEntry): boolean {
  return effect === USER_ACTION || effect === USER_ABORT;
}
