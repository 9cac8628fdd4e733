import {
  type ConditionState,
  type PolicyClusterStatus,
  type PolicyReason,
  type RotationPolicySpec,
  type RotationPolicyStatus,
  stampConditions,
} from '../../api/v1alpha1/resources/index.ts';
import { canaryFailure } from './canary.ts';
import { withheld } from './due.ts';
import type { PolicyObservation } from './model.ts';
import { whyUnreadable } from './readable.ts';
import { conflictText } from './rivals.ts';

/** The status of the whole policy, from those of its clusters. */
export function summarize(
  observation: PolicyObservation,
  clusters: PolicyClusterStatus[],
  problems: readonly string[],
): RotationPolicyStatus {
  const { policy, now } = observation;
  const readiness = ready(observation, clusters, problems);
  const freshness = readiness.status === 'True' ? upToDate(clusters) : { ...readiness, type: 'UpToDate' };
  return {
    observedGeneration: policy.metadata.generation,
    lastRun: lastRunOf(policy.spec, clusters),
    nextRun: clusters.flatMap((each) => nextRunOf(policy, each) ?? []).sort()[0],
    clusters,
    conditions: stampConditions(policy.status?.conditions, [readiness, freshness, backupStale(observation)], now),
  };
}

/** When the policy next rotates a cluster. The stored time stays while it starts nothing, to tell what is overdue. */
export function nextRunOf(
  { spec }: { readonly spec?: Pick<RotationPolicySpec, 'suspend'> },
  { nextRun, reason }: PolicyClusterStatus,
): string | undefined {
  return spec?.suspend || reason === 'InvalidPolicy' ? undefined : nextRun;
}

/** When a secret that this policy rotates was last replaced on these clusters, by the policy or by hand. */
export function lastRunOf(spec: RotationPolicySpec, clusters: readonly PolicyClusterStatus[]): string | undefined {
  return clusters
    .flatMap(({ lastRuns }) => lastRuns.flatMap(({ kind, completedAt }) => (spec[kind] ? completedAt : [])))
    .sort()
    .at(-1);
}

function ready(
  observation: PolicyObservation,
  clusters: readonly PolicyClusterStatus[],
  problems: readonly string[],
): ConditionState {
  const { policy, failure } = observation;
  const not = (reason: PolicyReason, message: string): ConditionState => ({
    type: 'Ready',
    status: 'False',
    reason,
    message,
  });
  if (problems.length > 0) return not('InvalidPolicy', problems.join('; '));
  if (clusters.length === 0) return not('NoClusters', 'spec.clusters matches no TalosCluster');
  if (observation.clusters.length > 0 && observation.clusters.every(({ isMissing }) => isMissing)) {
    const names = observation.clusters.map(({ name }) => name).join(', ');
    return not('NoClusters', `spec.clusters matches no TalosCluster; missing or being deleted: ${names}`);
  }
  const stopper = clusters.find(({ state }) => state === 'Blocked');
  if (stopper !== undefined) return not('RolloutStopped', `${stopper.name}: ${stopper.message}`);
  if (failure !== undefined) return not('PolicyActionFailed', failure);
  const unreadable = whyUnreadable(observation, clusters);
  if (unreadable !== undefined) return not('StandbyCannotRead', unreadable);
  const held = canaryFailure(observation, clusters);
  if (held !== undefined) return not('RolloutStopped', held);
  for (const cluster of observation.clusters) {
    const verdict = withheld(cluster);
    if (verdict !== undefined) return not(verdict.reason, `${cluster.name}: ${verdict.message}`);
  }
  const shared = observation.clusters.find(({ yielded }) => conflictText(yielded));
  if (shared !== undefined) return not('PolicyConflict', `${shared.name}: ${conflictText(shared.yielded)}`);
  const reason = policy.spec.suspend ? 'Suspended' : 'Scheduled';
  return { type: 'Ready', status: 'True', reason, message: 'the policy is valid and no cluster is blocked' };
}

function upToDate(clusters: readonly PolicyClusterStatus[]): ConditionState {
  const behind = clusters.filter(({ state }) => state !== 'UpToDate');
  const first = behind.find(({ current }) => current !== undefined) ?? behind[0];
  const count = `${clusters.length - behind.length} of ${clusters.length} clusters are up to date`;
  if (first === undefined) return { type: 'UpToDate', status: 'True', reason: 'Scheduled', message: count };
  return {
    type: 'UpToDate',
    status: 'False',
    reason: first.reason,
    message: `${count}; ${first.name}: ${first.message}`,
  };
}

function backupStale({ policy, clusters }: PolicyObservation): ConditionState {
  const type = 'BundleBackupStale';
  const stale = clusters.filter(({ status }) =>
    status?.conditions.some((each) => each.type === type && each.status === 'True'),
  );
  const source = policy.spec.export
    ? 'from the Secret CLUSTER-export'
    : 'with ichor cluster bundle-export, or set spec.export';
  const advice = `Each rotation makes copies of secrets.yaml, such as one in git, stale. Update them ${source}`;
  if (stale.length === 0) return { type, status: 'False', reason: 'BackupCurrent', message: advice };
  const names = stale
    .slice(0, 5)
    .map(({ name }) => name)
    .join(', ');
  const more = stale.length > 5 ? ` and ${stale.length - 5} more` : '';
  return {
    type,
    status: 'True',
    reason: 'BundleChanged',
    message: `Not exported since the last rotation: ${names}${more}. ${advice}`,
  };
}
