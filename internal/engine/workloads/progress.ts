import {
  isRestartAfter,
  type KubeClient,
  listWorkloadPods,
  restartAskedAt,
  rolloutState,
  type WorkloadName,
  type WorkloadObject,
  type WorkloadPod,
  wantedPods,
} from '../../../pkg/kube/index.ts';
import { firstRestartStep, nextRestartStep, whyNeverRolled } from './evictions.ts';
import type { RestartRequest } from './requests.ts';
import { mayHaveStalled, shortageOf, whyStalled } from './stalls.ts';
import type { EvictionProgress, Subject } from './subject.ts';

/** How far a workload's restart has come. */
export type Rollout = EvictionProgress | 'replaced';

/** What a restart's progress depends on, besides the workload. */
export interface ProgressQuery {
  /** Nodes whose pods may never be replaced. */
  readonly excluded?: readonly string[] | undefined;
  /** The allowance for clock skew: a pod created within this time after the change still needs a restart. */
  readonly skewMs?: number;
}

interface Restart extends Pick<ProgressQuery, 'excluded'> {
  readonly request: RestartRequest | undefined;
  /** A restart was requested, but the workload no longer has the restart annotation. */
  readonly isUndone: boolean;
}

/** Reads how far a restart has come, or how it can begin. */
export async function progressOf(
  subject: Subject,
  { excluded, skewMs }: ProgressQuery,
  request: RestartRequest | undefined,
): Promise<Rollout> {
  const { client, name, object, operationNow: now, changedAt } = subject;
  if (request?.ready !== undefined) return nextRestartStep(subject, request, skewMs);
  const annotated = restartAskedAt(object);
  const since = isRestartAfter(annotated, changedAt) ? annotated : undefined;
  if (since === undefined && (await whyNeverRolled(subject))) return firstRestartStep(subject);
  const isUndone = request !== undefined && since === undefined;
  const byPods = await progressByPods(client, name, object, { request, isUndone, excluded });
  if (byPods === undefined && since === undefined) return firstRestartStep(subject);
  const rollout = rolloutState(name.kind, object);
  const progress =
    byPods ?? (rollout.done ? 'replaced' : { restart: { message: rollout.message, ...(since && { since }) } });
  const began = progress === 'replaced' ? undefined : progress.restart?.since;
  if (began === undefined || !mayHaveStalled(began, now)) return progress;
  const pods = (await listWorkloadPods(client, name, object)).filter(({ node = '' }) => !excluded?.includes(node));
  return stallOf(subject, pods, request) ?? progress;
}

/**
 * Why a rollout has stalled. If the owner deletes an old pod to make room, its own ReplicaSet may take that room again.
 * The rollout then stays unfinished, but the restart is over once every replica is new and ready.
 */
function stallOf(subject: Subject, pods: readonly WorkloadPod[], request: Restart['request']): Rollout | undefined {
  const heldBy = whyStalled(subject.object, pods, subject.now);
  if (heldBy === undefined) return undefined;
  const found = shortageOf(subject, pods);
  const areNew = request !== undefined && !pods.some(({ uid }) => request.pods.has(uid));
  return areNew && found.shortage?.oldPod !== undefined ? 'replaced' : { heldBy, stalled: 'by-restart', ...found };
}

/**
 * Judges a restart by its pods where the workload's status cannot tell. `undefined` for any other workload.
 *
 * - Something removed the annotation that Ichor wrote, and would remove the next one too. The old pods are evicted.
 * - A pod on an excluded node may never become available or go away. A Deployment rolls past it, and a DaemonSet stops,
 *   so its other pods are evicted. A StatefulSet might not recreate an evicted pod.
 */
async function progressByPods(
  client: KubeClient,
  name: WorkloadName,
  object: WorkloadObject,
  { request, isUndone, excluded = [] }: Restart,
): Promise<Rollout | undefined> {
  if (!isUndone && excluded.length === 0) return undefined;
  const since = request?.evictedAt ?? request?.at;
  const inProgress = (message: string): Rollout => ({ restart: { message, ...(since !== undefined && { since }) } });
  if ((object.metadata.generation ?? 0) < (request?.generation ?? 0))
    return inProgress('the API server has an old copy of it');
  const all = await listWorkloadPods(client, name, object);
  const stuck = all.filter(
    ({ node = '', isReady }) => excluded.includes(node) && (name.kind === 'DaemonSet' || !isReady),
  );
  const pods = all.filter((pod) => !stuck.includes(pod));
  const old = pods.find(({ uid }) => request?.pods.has(uid));
  const [first] = stuck;
  if (first === undefined) {
    if (!isUndone) return undefined;
    const rollout = rolloutState(name.kind, object);
    if (!rollout.done) return inProgress(rollout.message);
  } else if (name.kind === 'StatefulSet' && (old !== undefined || request === undefined)) {
    return { heldBy: `its pod ${first.name} is not ready on the excluded node ${first.node}` };
  }
  // The workload's status lags behind an eviction. Its pods don't.
  const ready = pods.filter(({ isReady }) => isReady).length;
  const wanted = Math.max(all.length, wantedPods(name.kind, object)) - stuck.length;
  if (ready < wanted) return inProgress(`${ready} of ${wanted} pods are ready`);
  if (old === undefined) return request === undefined ? {} : 'replaced';
  const isRolling = name.kind === 'Deployment' && !isUndone;
  return isRolling ? inProgress(`${old.name} is not replaced yet`) : { evict: { name: old.name, uid: old.uid } };
}
