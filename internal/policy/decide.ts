import { openWorkloads } from '../../api/v1alpha1/index.ts';
import { type PolicyClusterStatus, RUN_KINDS } from '../../api/v1alpha1/resources/index.ts';
import { dueRotations } from './due.ts';
import { type PolicyAction, type PolicyDecision, type PolicyObservation, type Tracked, waiting } from './model.ts';
import { sideOf } from './pair.ts';
import { rollOut } from './rollout.ts';
import { amend, runAction } from './run.ts';
import { summarize } from './summary.ts';
import { firstOpenTime, timestamp } from './time.ts';
import { kindsOf, ownOperations, track } from './track.ts';
import { MAX_CLUSTERS, policyProblems } from './validate.ts';

/** Decides what a policy does next. It only creates, approves and prunes TalosOperations; the engine runs them. */
export function decidePolicy(observation: PolicyObservation): PolicyDecision {
  const { policy } = observation;
  const problems = policyProblems(observation);
  if (observation.clusters.length > MAX_CLUSTERS) {
    return { status: summarize(observation, policy.status?.clusters ?? [], problems), actions: [] };
  }
  const tracked = observation.clusters.map((cluster) => amend(observation, track(observation, cluster)));
  if (problems.length > 0) {
    const clusters = tracked.map(({ status }) => ({
      ...status,
      ...waiting('InvalidPolicy', 'see the Ready condition'),
    }));
    return { status: summarize(observation, clusters, problems), actions: [] };
  }
  const decided = rollOut(observation, tracked);
  const clusters = decided.map((each) => statusOf(observation, each));
  const actions = decided.flatMap((each) => [runAction(observation, each) ?? [], prunes(observation, each)].flat());
  return { status: summarize(observation, clusters, []), actions: policy.spec.suspend ? [] : actions };
}

function statusOf(observation: PolicyObservation, tracked: Tracked): PolicyClusterStatus {
  const { status } = tracked;
  const [due] = status.current === undefined ? dueRotations(observation, tracked) : [];
  // Count a rotation as due no earlier than when the policy selected the cluster. A CA may have been due for years.
  const dueAt = due && Math.max(due.at, Date.parse(status.adoptedAt));
  const isStuck = status.reason === 'OperationBlocked' && tracked.operation?.spec.paused === false;
  return {
    ...status,
    nextRun: dueAt === undefined ? undefined : timestamp(firstOpenTime(observation.policy.spec, dueAt)),
    nodes: status.nodes?.map((node) => (isStuck && node.state === 'Deploying' ? { ...node, state: 'Failed' } : node)),
    pair: sideOf(observation, tracked)?.status,
  };
}

function prunes({ policy }: PolicyObservation, { cluster }: Tracked): PolicyAction[] {
  const completed = ownOperations(policy.metadata.name, cluster).filter(
    ({ status, metadata }) => status.phase === 'Completed' && metadata.deletionTimestamp === undefined,
  );
  return RUN_KINDS.flatMap((kind) =>
    completed
      .filter((operation) => kindsOf(operation).includes(kind))
      .slice(0, -policy.spec.historyLimit)
      .filter((operation) => openWorkloads(operation).length === 0)
      .map((operation): PolicyAction => ({ kind: 'prune', cluster: cluster.name, operation })),
  );
}
