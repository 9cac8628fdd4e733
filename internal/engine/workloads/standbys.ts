import { type WorkloadPod, wantedPods } from '../../../pkg/kube/index.ts';
import { isUrgent } from '../../rotation/workloads/restart.ts';
import type { RestartRequest } from './requests.ts';
import { failedPods, troubleText } from './stalls.ts';
import type { EvictionProgress, Subject } from './subject.ts';

// In some workloads only the leader is ready, so no rollout ever finishes. Their standbys look like pods that fail to
// become ready. Those are therefore replaced first and given time, and the ready pod goes last, like a single replica.

export const ONLY_LEADER = 'only its leader is ready';

/** A pod that runs for this long without becoming ready is taken for a standby. */
const STANDBY_MS = 150_000;

/** For this long, a pod that is younger than the leader may be a failed replacement, as after an aborted rotation. */
const SUSPECT_MS = 3_600_000;

/** The standbys of a workload, if it has one ready pod and nothing suggests that the others have failed. */
export function standbysOf(subject: Subject, pods: readonly WorkloadPod[]): WorkloadPod[] {
  const { name, object, now, operation } = subject;
  const [leader, ...others] = pods.toSorted((a, b) => Number(b.isReady) - Number(a.isReady));
  if (!leader?.isReady || leader.system !== undefined) return [];
  const { updatedReplicas, updatedNumberScheduled = updatedReplicas } = object.status ?? {};
  const isUpdated = pods.length === wantedPods(name.kind, object) && updatedNumberScheduled === pods.length;
  // An ordered StatefulSet creates no pod while an earlier one is unready.
  const isOrdered = name.kind === 'StatefulSet' && object.spec.podManagementPolicy !== 'Parallel';
  const canReturn = !isOrdered || (pods.length === 2 && leader.name.endsWith('-0'));
  const owner = `${name.namespace}/${name.kind}/${name.name}`;
  const { readyBefore = 1 } = operation?.status.caRotation.workloads?.find((each) => each.owner === owner) ?? {};
  const startedAt = operation ? Date.parse(operation.metadata.creationTimestamp) : now;
  const isSuspect = ({ createdAt }: WorkloadPod): boolean =>
    createdAt > Math.max(leader.createdAt + 2 * STANDBY_MS, startedAt - SUSPECT_MS) && createdAt < startedAt;
  const areStandbys = others.every((pod) => isStandby(pod, now) && !isSuspect(pod));
  return isUpdated && canReturn && readyBefore === 1 && areStandbys ? others : [];
}

/** The next step before the leader may be evicted, or `undefined` if its turn has come or passed. */
export function beforeLeader(
  subject: Subject,
  request: RestartRequest,
  pods: readonly WorkloadPod[],
): EvictionProgress | undefined {
  const { name, object, now, operation } = subject;
  const { old = [], fresh = [] } = Object.groupBy(pods, ({ uid }) => (request.pods.has(uid) ? 'old' : 'fresh'));
  const standby = old.find(({ trouble }) => trouble !== undefined && trouble.kind !== 'terminating');
  const ready = old.filter(({ isReady }) => isReady);
  if (ready.length === 0) return undefined;
  if (standby) return { evict: { name: standby.name, uid: standby.uid, why: ONLY_LEADER, hasStandbys: true } };
  const [failed] = failedPods(fresh, now);
  if (failed) return { heldBy: troubleText(failed), stalled: 'by-restart' };
  const waitMs = operation && isUrgent(operation) ? 0 : STANDBY_MS;
  const settled = fresh.filter((pod) => pod.isReady || isStandby(pod, now, waitMs));
  if (settled.length >= wantedPods(name.kind, object) - ready.length) return undefined;
  const message = 'its leader is replaced once its new standbys have had time to start';
  return { restart: { message, since: request.evictedAt ?? request.at } };
}

function isStandby({ idleSince = Infinity }: WorkloadPod, now: number, waitMs = STANDBY_MS): boolean {
  return now - idleSince >= waitMs;
}
