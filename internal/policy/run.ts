import { isAtLeast, type Reason, rolloutOf, type TalosOperation } from '../../api/v1alpha1/index.ts';
import { type PolicyRun, RUN_ANNOTATIONS, type RunKind } from '../../api/v1alpha1/resources/index.ts';
import { approvalOf } from './approval.ts';
import { mayRotate } from './due.ts';
import {
  blocked,
  type PolicyAction,
  type PolicyObservation,
  type RunTarget,
  type Tracked,
  type Verdict,
  waiting,
} from './model.ts';
import { pairVerdict, type Side, sideOf } from './pair.ts';
import { derivedRevision, writtenRevision } from './revisions.ts';
import { durationMs, timestamp } from './time.ts';
import { whyWithdrawn } from './withdraw.ts';

const NAME_PARTS: Readonly<Record<RunKind, string>> = {
  certificateAuthorities: 'ca',
  etcdEncryption: 'etcd',
  serviceAccount: 'sa',
  talosToken: 'tt',
  bootstrapToken: 'bt',
  clusterIdentity: 'id',
};

/** The wait reasons to which the progress deadline does not apply. */
const WITHOUT_DEADLINE: readonly Reason[] = [
  'AwaitingCredentials',
  'WaitingApproval',
  'AwaitingTokens',
  'AwaitingClients',
];

/** The deadline starts again after such a wait or a pause, and with each step of the workloads' restarts. */
const RESETS_DEADLINE: readonly string[] = [
  ...WITHOUT_DEADLINE,
  'PausedByUser',
  'RestartingWorkloads',
] satisfies Reason[];

/** Starts a rotation by naming its future operation in the policy's status. Every replica computes the same name. */
export function claim(observation: PolicyObservation, tracked: Tracked, kind: RunKind): Tracked {
  const { now, policy } = observation;
  const { cluster, status } = tracked;
  const runs = status.runs + 1;
  const operation = `${cluster.name.slice(0, 40)}-${NAME_PARTS[kind]}-${cluster.tag}-${runs}`;
  const current: PolicyRun = { kind, operation, startedAt: timestamp(now), state: 'Claimed' };
  if (kind === 'etcdEncryption') {
    const pair = policy.spec.etcdEncryption?.deterministic;
    current.revision = sideOf(observation, tracked)?.next ?? status.revision + 1;
    if (pair?.activationPolicy === 'timed-approval' && cluster.side?.role === 'Active') {
      current.approveAt = timestamp(now + durationMs(pair.approvalDelay));
    }
  }
  return { ...tracked, status: { ...status, runs, current, abortedAt: undefined, abortedRevision: undefined } };
}

/**
 * Applies changes of the policy's spec to a rotation in progress. They can cancel its timed approval, but never restart
 * it, because the timer is set only when a rotation starts.
 */
export function amend(observation: PolicyObservation, tracked: Tracked): Tracked {
  const { spec } = observation.policy;
  const { status, cluster } = tracked;
  const run = status.current;
  if (run === undefined) return tracked;
  if (run.state === 'Claimed' && !mayRotate(observation, tracked, run.kind))
    return { ...tracked, status: { ...status, current: undefined } };
  const isTimed =
    spec.etcdEncryption?.deterministic?.activationPolicy === 'timed-approval' && cluster.side?.role !== 'Standby';
  const revision = run.revision && (sideOf(observation, tracked)?.next ?? run.revision);
  const current = { ...run, revision, approveAt: isTimed ? run.approveAt : undefined };
  return { ...tracked, status: { ...status, current } };
}

/** The state of a cluster that has a rotation in progress. */
export function runVerdict(observation: PolicyObservation, tracked: Tracked, run: PolicyRun): Verdict {
  const { operation } = tracked;
  const side = run.kind === 'etcdEncryption' ? sideOf(observation, tracked) : undefined;
  const ofPair = side && pairVerdict(side);
  if (ofPair !== undefined) return ofPair;
  if (operation === undefined) return claimVerdict(observation, run);
  const { phase, stage, reason, message } = operation.status;
  const { progressDeadline } = observation.policy.spec.rollout;
  const why = `${reason}: ${message.slice(0, 300)}`;
  if (phase === 'Paused') return blocked('OperationBlocked', `${run.operation} is blocked: ${why}`);
  if (!WITHOUT_DEADLINE.includes(reason) && observation.now - lastProgress(operation) > durationMs(progressDeadline)) {
    return blocked('OperationBlocked', `${run.operation} has made no progress for ${progressDeadline}: ${why}`);
  }
  const isQueued =
    run.settings !== undefined && run.settings !== observation.settings && side?.status.role !== 'Standby';
  return {
    state: 'Rotating',
    reason: 'Rotating',
    message: `${run.operation} is in ${stage}${isQueued ? '; a settings change is queued' : ''}`,
  };
}

/**
 * The state of a cluster whose TalosOperation has not been created yet. The policy must report a failure to create it,
 * because there are no operation metrics to show that.
 */
function claimVerdict({ policy: { spec }, now, failure }: PolicyObservation, run: PolicyRun): Verdict {
  if (spec.suspend) return waiting('Suspended', 'the policy is suspended');
  if (failure !== undefined && now - Date.parse(run.startedAt) > durationMs(spec.rollout.progressDeadline)) {
    return blocked('PolicyActionFailed', `${run.operation} was not created: ${failure.slice(0, 300)}`);
  }
  return { state: 'Rotating', reason: 'Rotating', message: `creating ${run.operation}` };
}

function lastProgress({ metadata, status }: TalosOperation): number {
  const { stageStartedAt, applied } = rolloutOf(status);
  const { history } = status;
  const last = history.findLastIndex(({ reason }) => RESETS_DEADLINE.includes(reason));
  const times = [
    // The next entry says when that step or wait ended.
    last < 0 ? undefined : (history[last + 1] ?? history[last])?.time,
    metadata.creationTimestamp,
    stageStartedAt,
    status.keyRotation?.lastProgressAt,
    status.caRotation.etcdRestartedAt,
    ...applied.map(({ appliedAt }) => appliedAt),
  ];
  return Math.max(...times.map((time) => (time === undefined ? 0 : Date.parse(time))));
}

/** The next action for a cluster's rotation in progress, if any, such as creating its operation. */
export function runAction(observation: PolicyObservation, tracked: Tracked): PolicyAction | undefined {
  const { current: run, name: cluster, runs: number } = tracked.status;
  const { operation } = tracked;
  if (run === undefined || observation.policy.spec[run.kind] === undefined) return undefined;
  const isEncryption = run.kind === 'etcdEncryption';
  const settings = isEncryption ? observation.settings : undefined;
  const target: RunTarget = { run, number, settings, seed: undefined, yielded: tracked.cluster.yielded };
  const side = isEncryption ? sideOf(observation, tracked) : undefined;
  if (side !== undefined) return pairAction(observation, tracked, side, target);
  if (operation === undefined) return { kind: 'create', cluster, target };
  // Switch a running operation to changed settings only on the canary cluster, which goes first, or on a blocked
  // cluster, which would otherwise keep the canary from starting.
  const { canary = cluster } = observation.policy.spec.rollout;
  const mayLead = canary === cluster || tracked.status.state === 'Blocked';
  return run.settings !== target.settings && mayLead && canRetarget(operation)
    ? { kind: 'retarget', cluster, operation, target }
    : undefined;
}

/**
 * The next action for a key rotation on one cluster of a pair. The rotation takes its settings from the seed bundle, so
 * a change of the policy's spec applies only from the next key.
 */
function pairAction(
  observation: PolicyObservation,
  tracked: Tracked,
  side: Side,
  base: RunTarget,
): PolicyAction | undefined {
  const { operation } = tracked;
  const cluster = tracked.cluster.name;
  if (operation !== undefined && base.run.checkValue === undefined) return undefined;
  const why = whyWithdrawn(observation, tracked, side);
  if (operation !== undefined && why !== undefined) return { kind: 'withdraw', cluster, operation, why };
  if (side.blocker !== undefined || side.status.phase === 'Activating') return undefined;
  if (side.seed === undefined) {
    const isTaken = side.peers.some(({ activeRevision }) => activeRevision >= side.next);
    return side.status.role === 'Active' && !isTaken
      ? { kind: 'create-seed', cluster, revision: side.next, follows: writtenRevision(tracked) }
      : undefined;
  }
  const target = {
    ...base,
    settings: side.seed.settings,
    seed: side.seed.bundle,
    dropsOldKeys: side.status.replacesLeakedKey === true || isRootReplaced(observation, tracked),
  };
  if (operation === undefined) return { kind: 'create', cluster, target };
  if (operation.metadata.annotations[RUN_ANNOTATIONS.checkValue] !== side.seed.checkValue && canRetarget(operation)) {
    return { kind: 'retarget', cluster, operation, target };
  }
  const approval = approvalOf(observation, tracked, side);
  return approval && { kind: 'approve', cluster, operation, approval };
}

/** Whether the root secret was replaced. Anyone with the previous root can derive every key that the nodes hold. */
function isRootReplaced({ seeds }: PolicyObservation, { status }: Tracked): boolean {
  const current = seeds.find(({ bundle }) => bundle.revision === derivedRevision(status));
  return current !== undefined && current.checkValue !== status.checkValue;
}

/** Whether the operation can still switch to another new key. It can until Issuing, when encryption with it starts. */
function canRetarget({ metadata, status }: TalosOperation): boolean {
  return metadata.deletionTimestamp === undefined && !isAtLeast(status.stage, 'Issuing');
}
