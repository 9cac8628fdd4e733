import type { TalosOperation } from '../../../../api/v1alpha1/index.ts';
import { type Context, timestamp } from '../../context.ts';
import { type Decision, updateStatus, waitFor } from '../../decision.ts';
import { hold, unreadable } from '../../hold.ts';
import { changesSigner } from '../../keys/targets.ts';
import { someNames } from '../../names.ts';
import { isLeakResponse } from '../../queue.ts';
import { bundleInUse, rootCaBundled, rootCaBundleRemoved } from './root-ca-bundle.ts';
import { workloadsListed } from './workloads-listed.ts';
import { workloadsRestarted } from './workloads-restarted.ts';

// After a leak, a pod is clean only if it started while its namespace's file lacked the old CA. From Talos 1.15, the
// controller manager publishes that CA until Dropping. So a write shows nothing, and these steps go by readings.

const SIGNING = 'waiting until every API server signs with the new key';

function isLeak({ observation }: Context): boolean {
  return isLeakResponse(observation.operation);
}

/**
 * After a leak, takes the old CA out of the root CA bundle once every API server serves the new one. Every running pod
 * then needs another restart. This waits for the new service-account key, so that one restart covers both changes.
 */
export function oldRootCaWithdrawn(context: Context): Decision | undefined {
  if (!isLeak(context) || bundleInUse(context.observation) === undefined) return undefined;
  const { targets = [], convergedAt } = context.observation.operation.status.keyRotation ?? {};
  return changesSigner(targets) && convergedAt === undefined && !context.status.rootCaWithdrawal?.startedAt
    ? waitFor({ reason: 'RemovingRootCABundle', message: SIGNING, awaits: SIGNING })
    : withdrawalStarted(context);
}

function withdrawalStarted(context: Context): Decision | undefined {
  if (context.status.rootCaWithdrawal?.startedAt !== undefined) return undefined;
  const mark = { rootCaWithdrawal: { startedAt: timestamp(context) } };
  return updateStatus('RemovingRootCABundle', 'taking the leaked CA out of kube-root-ca.crt', mark);
}

/** After a leak, records the first reading in which no namespace has the old CA. It comes before the restarts. */
export function oldRootCaGone(context: Context): Decision | undefined {
  const { rootCaWithdrawal } = context.status;
  const reading = context.observation.kubernetes.rootCaBundle;
  if (!isLeak(context) || rootCaWithdrawal?.goneAt || !reading?.known || reading.value.withOld.length > 0)
    return undefined;
  const mark = {
    rootCaWithdrawal: { ...rootCaWithdrawal, goneAt: timestamp(context), version: reading.value.version },
  };
  return updateStatus('PublishingRootCA', 'no kube-root-ca.crt has the leaked CA', mark);
}

/**
 * After a leak and after Dropping, makes sure that the old CA has stayed out of every namespace, and restarts the pods of
 * those in which it may not have.
 */
export function oldRootCaStayedOut(context: Context): Decision | undefined {
  if (!isLeak(context)) return undefined;
  const { rootCaWithdrawal } = context.status;
  if (rootCaWithdrawal?.finalAt === undefined) return confirmation(context);
  const { isRestartDue, ...done } = rootCaWithdrawal;
  if (!isRestartDue) return undefined;
  const message = 'the pods that may have started with the leaked CA are restarted or listed';
  return (
    workloadsRestarted(context) ??
    workloadsListed(context) ??
    updateStatus('WorkloadsListed', message, { rootCaWithdrawal: done })
  );
}

function confirmation(context: Context): Decision | undefined {
  const reading = context.observation.kubernetes.rootCaBundle;
  if (reading === undefined) return undefined;
  if (!reading.known) return unreadable(context, 'kube-root-ca.crt', reading);
  const { withOld, version, since } = reading.value;
  // Under the policy, each annotation dates its file. A namespace without one is new, and gets the same write.
  const isHeld = bundleInUse(context.observation)?.policy === 'present';
  const first = isHeld ? (withdrawalStarted(context) ?? rootCaBundled(context)) : rootCaBundleRemoved(context);
  if (first !== undefined) return first;
  const reason = 'PublishingRootCA';
  if (withOld.length > 0)
    return hold(context, { reason, message: `kube-root-ca.crt still has the leaked CA in ${someNames(withOld)}` });
  // Without the policy, any update since the first reading may have brought the old CA back for a while.
  const before = context.status.rootCaWithdrawal;
  const goneAt = (isHeld || before?.version === version ? before?.goneAt : undefined) ?? timestamp(context);
  const latest = [...since.values()].reduce((a, b) => Math.max(a, b), Date.parse(goneAt));
  const isRestartDue = latest >= Date.parse(context.status.stageStartedAt ?? goneAt);
  const rootCaWithdrawal = {
    ...before,
    goneAt,
    version,
    finalAt: new Date(latest).toISOString(),
    ...(isRestartDue && { isRestartDue }),
  };
  return updateStatus(reason, 'the leaked CA can no longer return to kube-root-ca.crt', { rootCaWithdrawal });
}

/** Whether Finalizing still looks for stale pods. The times that show them go with the root CA bundle. */
export function listsPodsInFinalizing({ spec, status: { caRotation } }: TalosOperation): boolean {
  if (spec.rotation?.compromised) return caRotation.rootCaWithdrawal?.isRestartDue === true;
  return caRotation.rootCaBundle?.state !== 'Removing' && caRotation.rootCaBundle?.state !== 'Removed';
}

/**
 * Since when new pods get the right CAs, in the namespaces that have the root CA bundle. `undefined` while a withdrawal
 * has begun but no reading has shown it, because a restart would then be in vain.
 */
export function trustedSinceByNamespace(
  observation: Parameters<typeof bundleInUse>[0],
): ReadonlyMap<string, number> | undefined {
  const { startedAt, goneAt, finalAt } = observation.operation.status.caRotation.rootCaWithdrawal ?? {};
  const reading = observation.kubernetes.rootCaBundle;
  // The times still hold if the bundle is skipped after the confirmation.
  const bundle = finalAt !== undefined && reading?.known ? reading.value : bundleInUse(observation);
  if (bundle === undefined) return new Map();
  if (startedAt === undefined) return bundle.since;
  if (goneAt === undefined) return undefined;
  return new Map([...bundle.since].map(([namespace, at]) => [namespace, Math.max(at, Date.parse(goneAt))]));
}
