import type { OperationSpec } from '../../../../api/v1alpha1/index.ts';
import { type Context, elapsedSince } from '../../context.ts';
import { type Blocker, blockedBy, type Decision, waitFor } from '../../decision.ts';
import { hold } from '../../hold.ts';
import { someNames } from '../../names.ts';
import type { StaleWorkload } from '../../observation.ts';
import { conditionOf } from './condition.ts';
import { bundleInUse } from './root-ca-bundle.ts';
import { workloadsListed } from './workloads-listed.ts';

/** Whether Ichor restarts this workload under the given policy. */
export function isRestartedBy(
  policy: OperationSpec['restartWorkloads'],
  { restartable, system }: Pick<StaleWorkload, 'restartable' | 'system'>,
): boolean {
  return restartable && (policy === 'Rolling' || (policy === 'System' && system !== undefined));
}

/**
 * Restarts the workloads that the policy selects, a few at a time, once new pods get the new CA: before Issuing with the
 * root CA bundle, in Issuing without it. A workload that cannot be restarted blocks only after the others are done.
 */
export function workloadsRestarted(context: Context): Decision | undefined {
  const policy = context.observation.operation.spec.restartWorkloads;
  if (policy === 'Never' || (context.stage !== 'Issuing' && bundleInUse(context.observation) === undefined))
    return undefined;
  // Owners get the list of workloads at the hand-off, so that comes first.
  if (policy === 'Wait' && context.stage === 'Accepting') return undefined;
  const reading = context.observation.kubernetes.stalePods;
  if (reading === undefined)
    return waitFor({ reason: 'RestartingWorkloads', message: 'listing pods that started with the old root CA' });
  if (!reading.known) return hold(context, { reason: 'KubernetesUnknown', message: `pods: ${reading.message}` });
  if (policy === 'Wait') return workloadsListed(context) ?? awaitOwners(reading.value);
  return restartNext(
    context,
    reading.value.filter((each) => isRestartedBy(policy, each)).map((each) => heldWhenOverdue(context, each)),
  );
}

function awaitOwners(stale: readonly StaleWorkload[]): Decision | undefined {
  if (stale.length === 0) return undefined;
  const message = `waiting for their owners to restart ${someNames(stale.map(({ owner }) => owner))}`;
  return blockedBy({ reason: 'AwaitingWorkloadRestarts', message });
}

function restartNext(context: Context, stale: readonly StaleWorkload[]): Decision | undefined {
  if (stale.length === 0) return undefined;
  const restarting = stale.filter(({ restart }) => restart !== undefined);
  const next = stale.find(({ restart, heldBy }) => restart === undefined && heldBy === undefined);
  if (next === undefined && restarting.length === 0) return blockedBy(held(stale));
  // Each system role finishes before the next begins: new pods need the network and DNS.
  const isEarly = restarting.some(({ system }) => system !== undefined && system !== next?.system);
  if (next === undefined || isEarly || restarting.length >= context.settings.restartsAtOnce) {
    return waitFor({
      reason: 'RestartingWorkloads',
      message: `restarting ${restarting.map((workload) => workload.owner).join(', ')}; ${stale.length} workload${stale.length === 1 ? '' : 's'} left`,
    });
  }
  return {
    kind: 'act',
    effect: { kind: 'restart-workload', owner: next.owner },
    reason: 'RestartingWorkloads',
    message: `${next.owner}: ${next.pods} pod${next.pods === 1 ? '' : 's'} started with the old root CA; restarting it`,
  };
}

/**
 * A rollout that does not end (an image that cannot be pulled, new pods that never
 * become ready) makes room for the others and is named in the end. Its time counts
 * from the request, and from no earlier than the new root CA.
 */
function heldWhenOverdue(context: Context, { restart, ...workload }: StaleWorkload): StaleWorkload {
  if (restart === undefined) return workload;
  const asked = restart.since === undefined ? Number.POSITIVE_INFINITY : context.observation.now - restart.since;
  const { rolloutDeadlineMs } = context.settings;
  const publishedAt = conditionOf(context, 'RootCaPublished')?.lastTransitionTime ?? context.status.stageStartedAt;
  if (Math.min(asked, elapsedSince(context, publishedAt)) < rolloutDeadlineMs) return { ...workload, restart };
  return {
    ...workload,
    heldBy: `its rollout has not finished after ${rolloutDeadlineMs / 60_000} minutes: ${restart.message}`,
  };
}

/** Everything that is left is held by something that is not ours to change. */
function held(stale: readonly StaleWorkload[]): Blocker {
  const names = someNames(
    stale.map(({ owner, heldBy }) => `${owner} (${heldBy})`),
    20,
  );
  return {
    reason: 'RestartingWorkloads',
    message: `pods that started with the old root CA cannot be restarted: ${names}; replace these pods yourself`,
  };
}
