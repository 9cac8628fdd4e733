import { REQUEST_ANNOTATION, type RunKind } from '../../api/v1alpha1/resources/index.ts';
import { type Candidate, canaryGate, canaryTurn } from './canary.ts';
import { dueRotations, mayRotate, withheld } from './due.ts';
import { blocked, type PolicyObservation, type Tracked, type Verdict, waiting } from './model.ts';
import { sideOf } from './pair.ts';
import { isExposed, mayStart } from './readiness.ts';
import { conflictText } from './rivals.ts';
import { claim, runVerdict } from './run.ts';
import { firstOpenTime, timestamp } from './time.ts';
import { wrongKey } from './wrong-key.ts';

const RETRY_AFTER_ABORT_MS = 3_600_000;
const UP_TO_DATE: Verdict = { state: 'UpToDate', reason: 'Scheduled', message: 'no rotation is due' };

/** Decides which clusters start a rotation, and sets each cluster's state in the policy's status. */
export function rollOut(observation: PolicyObservation, clusters: readonly Tracked[]): Tracked[] {
  const { now, policy } = observation;
  const results = new Map<string, Tracked>();
  const settle = (tracked: Tracked, verdict: Verdict | undefined): void => {
    results.set(tracked.cluster.name, { ...tracked, status: { ...tracked.status, ...verdict } });
  };
  const start = (tracked: Tracked, kind: RunKind): void => {
    const started = claim(observation, tracked, kind);
    settle(started, ownVerdict(observation, started));
  };

  const candidates: Candidate[] = [];
  for (const tracked of clusters) {
    const verdict = ownVerdict(observation, tracked);
    if (verdict !== undefined) settle(tracked, verdict);
    else if (mustFollow(observation, tracked)) start(tracked, 'etcdEncryption');
    else candidates.push({ tracked, due: dueRotations(observation, tracked).filter(({ at }) => at <= now) });
  }

  const gate = fleetGate(observation, [...results.values()]);
  const { maxParallel } = policy.spec.rollout;
  let running = [...results.values()].filter(({ status }) => status.current !== undefined).length;
  for (const candidate of candidates.toSorted((a, b) => (a.due[0]?.at ?? now) - (b.due[0]?.at ?? now))) {
    const turn = turnOf(observation, candidate, { clusters, candidates });
    if (turn === undefined) settle(candidate.tracked, idleVerdict(observation, candidate.tracked));
    else if (gate !== undefined) settle(candidate.tracked, gate);
    else if (typeof turn !== 'string') settle(candidate.tracked, turn);
    else if (running >= maxParallel)
      settle(candidate.tracked, waiting('RotationDue', `waiting for its turn (maxParallel is ${maxParallel})`));
    else {
      running += 1;
      start(candidate.tracked, turn);
    }
  }
  return clusters.map((tracked) => results.get(tracked.cluster.name) ?? tracked);
}

/** The state of a cluster that has no rotation to start. */
function idleVerdict(observation: PolicyObservation, tracked: Tracked): Verdict {
  const { yielded } = tracked.cluster;
  const held = withheld(tracked.cluster);
  if (held !== undefined) return held;
  const wrong = mayRotate(observation, tracked, 'etcdEncryption') ? wrongKey(observation, tracked) : undefined;
  const conflict = conflictText(yielded);
  return wrong ?? (conflict ? waiting('PolicyConflict', conflict) : UP_TO_DATE);
}

/** The state of a cluster that is already rotating, or that cannot start regardless of the other clusters. */
function ownVerdict(observation: PolicyObservation, tracked: Tracked): Verdict | undefined {
  const { cluster, status } = tracked;
  if (status.current !== undefined) return runVerdict(observation, tracked, status.current);
  const retryAt = Date.parse(status.abortedAt ?? '') + RETRY_AFTER_ABORT_MS;
  const side = sideOf(observation, tracked);
  // Skip the retry delay after an abort if the pair's next key replaces a leaked one, unless the aborted rotation was
  // for that same next key.
  const isUrgent = side?.status.replacesLeakedKey === true && side.next !== status.abortedRevision;
  // A suspended policy retries nothing, and `fleetGate` says so.
  if (retryAt > observation.now && !isUrgent && !observation.policy.spec.suspend)
    return blocked('OperationAborted', `its operation was deleted; retrying after ${timestamp(retryAt)}`);
  if (cluster.unavailable !== undefined) return waiting('ClusterNotReady', cluster.unavailable);
  const other = cluster.operations.find((operation) => operation.status.phase !== 'Completed');
  if (other !== undefined) return waiting('ClusterBusy', `${other.metadata.name} is running`);
  const ready = cluster.status?.conditions.find(({ type }) => type === 'Ready');
  if (!mayStart(cluster.status, isExposed(cluster.status) || side?.status.replacesLeakedKey === true))
    return waiting('ClusterNotReady', ready?.message.slice(0, 300) ?? 'it has no status yet');
  return mayRotate(observation, tracked, 'etcdEncryption') ? side?.blocker : undefined;
}

/**
 * Whether a rotation of the pair's key must start regardless of maintenance windows and limits: the other cluster
 * depends on it, a leak requires it, or a user requested it.
 */
function mustFollow(observation: PolicyObservation, tracked: Tracked): boolean {
  const { spec, metadata } = observation.policy;
  const side = sideOf(observation, tracked);
  if (side === undefined || spec.suspend || !mayRotate(observation, tracked, 'etcdEncryption')) return false;
  const isRequested = metadata.annotations?.[REQUEST_ANNOTATION] === String(tracked.status.revision + 1);
  return (
    side.seed !== undefined ||
    (side.status.role === 'Active' && (side.status.replacesLeakedKey === true || isRequested))
  );
}

function fleetGate({ policy: { spec }, now }: PolicyObservation, settled: readonly Tracked[]): Verdict | undefined {
  if (spec.suspend) return waiting('Suspended', 'the policy is suspended');
  const stopper = settled.find(({ status }) => status.state === 'Blocked');
  if (stopper !== undefined) return waiting('RolloutStopped', `${stopper.cluster.name} is blocked`);
  const opensAt = firstOpenTime(spec, now);
  return opensAt > now ? waiting('OutsideWindow', `the next window opens at ${timestamp(opensAt)}`) : undefined;
}

/** The rotations that the canary's progress allows a cluster to start, or why it waits. Undefined if nothing is due. */
function turnOf(
  observation: PolicyObservation,
  candidate: Candidate,
  { clusters, candidates }: { readonly clusters: readonly Tracked[]; readonly candidates: readonly Candidate[] },
): RunKind | Verdict | undefined {
  const canary = clusters.find(({ cluster }) => cluster.name === observation.policy.spec.rollout.canary);
  if (canary === undefined) return candidate.due[0]?.kind;
  if (canary === candidate.tracked) {
    const followers = candidates.filter((each) => each !== candidate);
    const kind = canaryTurn(observation, candidate, followers);
    return kind ?? (candidate.due[0] && waiting('RotationDue', 'the other clusters finish the previous round first'));
  }
  const turns = candidate.due.map((due) => canaryGate(observation, canary, candidate.tracked, due) ?? due.kind);
  return turns.find((turn) => typeof turn === 'string') ?? turns[0];
}
