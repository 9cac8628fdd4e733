import type { TalosOperation } from '../../../../api/v1alpha1/index.ts';
import type { ClusterContext } from '../../cluster-view.ts';

/** A user's request about a node. */
export interface NodeRequest {
  readonly effect: 'request-retirement' | 'write-join-config';
  readonly machine?: string;
  readonly outcome: 'ok' | 'refused';
  readonly message: string;
}

/**
 * Adds a user's request about a node to the audit trail. A failed write is ignored, so that it neither undoes the
 * request nor hides the reason for a refusal.
 */
export async function auditRequest(
  { store, clock }: Pick<ClusterContext, 'store' | 'clock'>,
  { metadata, status }: TalosOperation,
  request: NodeRequest,
): Promise<void> {
  const time = new Date(clock.now()).toISOString();
  await store
    .appendAudit({ time, operation: metadata.name, stage: status.stage, phase: 'after', ...request })
    .catch(() => undefined);
}
