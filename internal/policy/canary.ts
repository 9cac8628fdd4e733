import { awaitsOutcomes, failingWorkloads } from '../../api/v1alpha1/index.ts';
import type { PolicyClusterStatus, RunKind } from '../../api/v1alpha1/resources/index.ts';
import { type Due, mayRotate } from './due.ts';
import { type ObservedCluster, type PolicyObservation, type Tracked, type Verdict, waiting } from './model.ts';
import { hasOnlyPlaneFault, isExposed, mayStart } from './readiness.ts';
import { durationMs, timestamp } from './time.ts';
import { lastCompleted } from './track.ts';

/** A cluster that could start, with the rotations that are due now. */
export interface Candidate {
  readonly tracked: Tracked;
  readonly due: readonly Due[];
}

/** Whether the canary cluster has already completed the rotation that is due on the cluster `follower`. */
function isAhead({ settings }: PolicyObservation, canary: Tracked, follower: Tracked, due: Due): boolean {
  if (due.kind === 'etcdEncryption' && canary.status.settings !== settings) return false;
  return due.isChange || lastCompleted(canary, due.kind) > lastCompleted(follower, due.kind);
}

/**
 * Why a cluster must still wait for the canary. The soak restarts when the canary or its workloads recover. A cluster
 * with a leaked secret soaks once, and waits neither for the canary's workloads nor for its etcd or API servers.
 */
export function canaryGate(
  observation: PolicyObservation,
  canary: Tracked,
  follower: Tracked,
  due: Due,
): Verdict | undefined {
  const { name, status } = canary.cluster;
  const hasLeaked = isExposed(follower.cluster.status);
  if (canary.status.current !== undefined || !isAhead(observation, canary, follower, due)) {
    const cannotLead = canary.status.current === undefined && hasOnlyPlaneFault(status);
    return hasLeaked && cannotLead ? undefined : waiting('WaitingForCanary', `the canary ${name} rotates first`);
  }
  if (!mayStart(status, hasLeaked)) return waiting('WaitingForCanary', `the canary ${name} is not Ready`);
  const doubt = hasLeaked ? undefined : workloadDoubt(canary);
  if (doubt !== undefined) return waiting('WaitingForCanary', `on the canary ${name}, ${doubt}`);
  const recoveries = (hasLeaked ? [] : (status?.conditions ?? []))
    .filter(({ type }) => type === 'Ready' || type === 'WorkloadsFailing')
    .map(({ lastTransitionTime }) => Date.parse(lastTransitionTime));
  const since = Math.max(lastCompleted(canary, due.kind), ...recoveries);
  const until = since + durationMs(observation.policy.spec.rollout.soak);
  return until > observation.now
    ? waiting('WaitingForCanary', `the canary ${name} soaks until ${timestamp(until)}`)
    : undefined;
}

/** Why the canary has not shown that a rotation spares its workloads. */
function workloadDoubt({ cluster }: Tracked): string | undefined {
  // An operation gets its outcomes before the cluster gets the finding.
  const isOpen = cluster.operations.some((each) => awaitsOutcomes(each) || failingWorkloads(each).length > 0);
  return workloadFailure(cluster) ?? (isOpen ? 'Ichor is still checking the workloads' : undefined);
}

function workloadFailure({ status }: ObservedCluster): string | undefined {
  return status?.findings?.find(({ kind }) => kind === 'WorkloadFailing')?.message.slice(0, 300);
}

/** The failure on the canary that holds a waiting cluster, even if that cluster also waits for its window. */
export function canaryFailure(
  { policy, clusters }: PolicyObservation,
  states: readonly PolicyClusterStatus[],
): string | undefined {
  const canary = clusters.find(({ name }) => name === policy.spec.rollout.canary);
  const failure = canary && workloadFailure(canary);
  const isHeld = states.some(({ name, state }) => name !== canary?.name && state === 'Waiting');
  return failure && isHeld ? `on the canary ${canary.name}, ${failure}` : undefined;
}

/**
 * What the canary cluster should rotate now. It rotates early if another cluster is due first. It does not rotate again
 * until the other due clusters have caught up: with a long soak or short windows they would never get a turn.
 */
export function canaryTurn(
  observation: PolicyObservation,
  canary: Candidate,
  followers: readonly Candidate[],
): RunKind | undefined {
  const change = canary.due.find(({ isChange }) => isChange);
  if (change !== undefined) return change.kind;
  if (followers.some(({ tracked, due }) => due.some((each) => isAhead(observation, canary.tracked, tracked, each))))
    return undefined;
  const due = [canary, ...followers]
    .flatMap((each) => each.due)
    .filter(({ kind }) => mayRotate(observation, canary.tracked, kind));
  return due.sort((a, b) => a.at - b.at)[0]?.kind;
}
