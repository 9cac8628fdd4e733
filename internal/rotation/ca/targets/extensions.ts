import { restartPolicyOf, type TalosOperation, targetsOfOperation } from '../../../../api/v1alpha1/index.ts';
import { restartsApplications } from '../../workloads/verdict.ts';

/**
 * Whether the rotation restarts each extension API server, or names it with a step, once the new aggregator CA is
 * published. Every such server has a role, so the restarts for the Kubernetes CA include it.
 */
export function coversExtensions(operation: TalosOperation): boolean {
  return (
    restartsApplications(restartPolicyOf(operation.spec)) &&
    operation.spec.rootCaBundle !== 'Skip' &&
    targetsOfOperation(operation).includes('kubernetes')
  );
}

/** Whether the owner is left to restart extension API servers. An early restart leaves them trusting a leaked CA. */
export function leavesExtensions(operation: TalosOperation): boolean {
  return operation.spec.rotation?.compromised === true || !coversExtensions(operation);
}
