import type { Context } from '../../context.ts';
import { type Decision, waitFor } from '../../decision.ts';
import { changesSigner } from '../../keys/targets.ts';
import { bundleInUse, rootCaBundleRemoved } from './root-ca-bundle.ts';

/**
 * After a leak, pods must stop trusting the old CA too. Once every API server serves the new one, the bundle is removed,
 * which makes every running pod stale again. That waits for the new service-account key, so one restart serves both.
 */
export function oldRootCaWithdrawn(context: Context): Decision | undefined {
  const { spec, status } = context.observation.operation;
  if (spec.rotation?.compromised !== true || bundleInUse(context.observation) === undefined) return undefined;
  const { targets = [], convergedAt } = status.keyRotation ?? {};
  return changesSigner(targets) && convergedAt === undefined
    ? waitFor({ reason: 'RemovingRootCABundle', message: 'waiting until every API server signs with the new key' })
    : rootCaBundleRemoved(context);
}
