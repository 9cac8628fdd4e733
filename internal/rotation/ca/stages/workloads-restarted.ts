import { isAtLeast, type Remedies, restartPolicyOf } from '../../../../api/v1alpha1/index.ts';
import type { Context } from '../../context.ts';
import { blockedBy, type Decision, waitFor } from '../../decision.ts';
import { unreadable } from '../../hold.ts';
import { someNames } from '../../names.ts';
import { forAwaitedWorkloads, forHeldWorkloads } from '../../remedies/workloads.ts';
import type { StaleWorkload } from '../../workloads/model.ts';
import { shownName } from '../../workloads/names.ts';
import { heldText, isUrgent, restartStale } from '../../workloads/restart.ts';
import { holdingSwitch } from '../../workloads/switch-hold.ts';
import { mayBeAwaited } from '../../workloads/verdict.ts';
import { bundleInUse, rootCaFinalAt } from './root-ca-bundle.ts';
import { workloadsListed } from './workloads-listed.ts';

/**
 * Restarts the workloads that the policy selects, a few at a time, once new pods get the new CA: before Issuing with the
 * root CA bundle, in Issuing without it. A workload that cannot be restarted blocks only after the others are done.
 */
export function workloadsRestarted(context: Context): Decision | undefined {
  const policy = restartPolicyOf(context.observation.operation.spec);
  if (policy === 'Never' || (!isAtLeast(context.stage, 'Issuing') && bundleInUse(context.observation) === undefined))
    return undefined;
  // With `Wait`, users restart the workloads themselves. They get the list at the hand-off, so do not wait before it.
  if (policy === 'Wait' && context.stage === 'Accepting') return undefined;
  const reading = context.observation.kubernetes.stalePods;
  if (reading === undefined)
    return waitFor({ reason: 'RestartingWorkloads', message: 'listing pods that started with the old root CA' });
  if (!reading.known) return unreadable(context, 'pods', reading);
  if (policy === 'Wait')
    return (
      workloadsListed(context) ??
      awaitOwners(
        reading.value.filter((each) => !each.isSkipped && mayBeAwaited(context.observation.operation.spec, each)),
      )
    );
  const reason = 'RestartingWorkloads';
  const { decision, held: all } = restartStale(context, {
    stale: reading.value,
    changedAt: rootCaFinalAt(context.observation.operation) ?? context.status.stageStartedAt,
    reason,
    symptom: 'started with the old root CA',
  });
  const held = all.filter(({ system }) => system !== undefined || !isUrgent(context.observation.operation));
  if (decision !== undefined) return decision;
  if (held.length === 0) return switchHeld(context, reading.value);
  const failing = held.filter(({ stalled }) => stalled !== undefined);
  const refused = held.filter(({ stalled }) => stalled === undefined);
  const message = [
    refused.length > 0 && `pods that started with the old root CA cannot be restarted: ${heldText(refused)}`,
    failing.length > 0 && `these workloads cannot finish a restart until you fix the cause: ${heldText(failing)}`,
  ]
    .filter(Boolean)
    .join('; ');
  // The list is stored first, so that a pod which the owner replaces at once is known to be new.
  return workloadsListed(context) ?? blockedBy({ reason, message, remedies: forHeldWorkloads(context, held) });
}

/** The owner gets the list at the hand-off, so the wait comes after it. */
function switchHeld(context: Context, stale: readonly StaleWorkload[]): Decision | undefined {
  const awaited = context.stage === 'AwaitingCredentials' ? holdingSwitch(context.observation.operation, stale) : [];
  return awaited.length === 0 ? undefined : awaitOwners(awaited, forAwaitedWorkloads(context, awaited));
}

function awaitOwners(stale: readonly StaleWorkload[], remedies?: Remedies): Decision | undefined {
  if (stale.length === 0) return undefined;
  const message = `waiting for their owners to restart ${someNames(stale.map(({ owner }) => shownName(owner)))}`;
  return blockedBy({ reason: 'AwaitingWorkloadRestarts', message, ...(remedies && { remedies }) });
}
