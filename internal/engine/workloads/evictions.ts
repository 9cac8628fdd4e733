import {
  type KubeClient,
  listWorkloadPods,
  type Placement,
  rolloutState,
  type WorkloadName,
  type WorkloadObject,
  type WorkloadPod,
  wantedPods,
} from '../../../pkg/kube/index.ts';
import type { StaleWorkload } from '../../rotation/workloads/model.ts';
import type { RestartRequest } from './requests.ts';
import { failedPods, mayHaveStalled, stuckPods, troubleText, whyNoPods, whyStalled } from './stalls.ts';

// A workload whose rollout could not finish is restarted by evicting its pods one at a time. No rollout is requested for
// it, because an evicted pod's own ReplicaSet would then compete with the new one for the place that became free.

/** What is known about a workload's restart. Empty if a rollout can start. */
export type EvictionProgress = Pick<
  StaleWorkload,
  'restart' | 'heldBy' | 'stalled' | 'budgets' | 'evict' | 'replacements'
>;

/** A workload, and how it is read. Times are in ms since the epoch. */
export interface Subject {
  readonly client: KubeClient;
  readonly placement: Placement;
  readonly name: WorkloadName;
  readonly object: WorkloadObject;
  readonly now: number;
  /** Since when new pods get the change. */
  readonly changedAt: number;
  /** Whether a workload without a ready pod is left alone. Otherwise its pods are evicted, and not waited for. */
  readonly leavesUnready?: boolean | undefined;
}

const CREATION_MS = 120_000;

/** How the restart of a workload can begin: with a rollout, with an eviction, later, or not at all. */
export async function firstRestartStep(subject: Subject): Promise<EvictionProgress> {
  const { client, placement, name, object, now } = subject;
  const rollout = rolloutState(name.kind, object);
  const contended = await placement.contendedBy(name, object);
  if (rollout.done && contended === undefined) return {};
  const pods = await listWorkloadPods(client, name, object);
  const stuck = stuckPods(pods, now);
  const [first] = stuck;
  const waiting = { restart: { message: rollout.done ? 'a pod is being replaced' : rollout.message } };
  if (pods.some((pod) => !pod.isReady && !stuck.includes(pod))) return waiting;
  if (first === undefined && !rollout.done)
    return heldBefore(whyStalled(object, pods, now) ?? whyMissing(subject, pods)) ?? waiting;
  const next = nextToEvict(pods);
  const refused = heldBefore(whyNotEvicted(subject, pods, stuck) ?? (await whyNoReturn(subject, pods)));
  if (refused !== undefined || next === undefined) return refused ?? waiting;
  const why = first === undefined ? `a new pod needs an old one's ${contended}` : troubleText(first);
  return { evict: { name: next.name, uid: next.uid, why, isFirst: true } };
}

function heldBefore(heldBy: string | undefined): EvictionProgress | undefined {
  return heldBy === undefined ? undefined : { heldBy, stalled: 'before' };
}

/**
 * Explains missing pods. Only a Deployment reports that it cannot create a pod. A working controller creates one within
 * seconds.
 */
function whyMissing({ name, object, now, changedAt }: Subject, pods: readonly WorkloadPod[]): string | undefined {
  const wanted = wantedPods(name.kind, object);
  return pods.length < wanted && now - changedAt >= CREATION_MS
    ? `it has only ${pods.length} of ${wanted} pods`
    : undefined;
}

/**
 * Why a workload with stuck pods must not be restarted by evictions, or `undefined` if they would not make it worse.
 */
function whyNotEvicted(
  subject: Subject,
  pods: readonly WorkloadPod[],
  stuck: readonly WorkloadPod[],
): string | undefined {
  const { name, object, changedAt, leavesUnready } = subject;
  const [first] = stuck;
  if (first === undefined) return undefined;
  const ready = pods.length - stuck.length;
  const { updatedNumberScheduled = 0, desiredNumberScheduled = 0 } = object.status ?? {};
  // A StatefulSet may lose its quorum, or not recreate the pod. A DaemonSet would recreate it from a revision that fails.
  if (name.kind === 'StatefulSet' || updatedNumberScheduled < desiredNumberScheduled) return troubleText(first);
  if (ready === 0) return leavesUnready || nextToEvict(pods) === undefined ? troubleText(first) : undefined;
  // A recent pod may be the failed replacement of one that an earlier process evicted.
  const recent = stuck.find(({ createdAt }) => createdAt >= changedAt);
  // The only ready pod's replacement may fail in the same way.
  const failing =
    ready === 1 ? stuck.find(({ trouble }) => ['failing', 'unready'].includes(trouble?.kind ?? '')) : undefined;
  const warning = recent ?? (name.kind === 'Deployment' ? failing : undefined);
  return warning && troubleText(warning);
}

/** Why a Deployment's only ready pod must not be evicted: its replacement could not take its place. */
async function whyNoReturn(
  { placement, name, object }: Subject,
  pods: readonly WorkloadPod[],
): Promise<string | undefined> {
  const [only, ...others] = pods.filter(({ isReady }) => isReady);
  if (name.kind !== 'Deployment' || only?.node === undefined || others.length > 0) return undefined;
  return (await placement.takes(only.node, object))
    ? undefined
    : `its only ready pod is on ${only.node}, where no new pod can be scheduled`;
}

/**
 * Unschedulable pods are evicted first, or they would take the capacity that an eviction frees. Failed pods go last.
 */
const ORDER = ['unschedulable', undefined, 'failing', 'unready'] as const;

function nextToEvict(pods: readonly WorkloadPod[]): WorkloadPod | undefined {
  const byAge = pods.toSorted((a, b) => a.createdAt - b.createdAt);
  return ORDER.flatMap((kind) => byAge.filter(({ trouble }) => trouble?.kind === kind))[0];
}

/**
 * Continues a restart by evictions, once as many pods are ready as before. A replacement pod created less than `skewMs`
 * after the change would look stale by its age, so it gets the restart annotation.
 */
export async function nextRestartStep(
  { client, name, object, now, changedAt }: Subject,
  request: RestartRequest,
  skewMs: number | undefined,
): Promise<EvictionProgress | 'replaced'> {
  const pods = await listWorkloadPods(client, name, object);
  const old = pods.filter(({ uid }) => request.pods.has(uid));
  const since = request.evictedAt ?? request.at;
  const ready = pods.filter(({ isReady }) => isReady).length;
  const wanted = Math.min(request.ready ?? 0, wantedPods(name.kind, object));
  if (ready < wanted) {
    const heldBy = mayHaveStalled(since, now) ? whyReplacementFails(object, pods, request, now) : undefined;
    return heldBy
      ? { heldBy, stalled: 'by-restart' }
      : { restart: { message: `${ready} of ${wanted} pods are ready`, since } };
  }
  // Evict every pod, stale or not: the CA and the service-account key share this restart, and each considers different
  // pods stale.
  const next = nextToEvict(old);
  if (next !== undefined) return { evict: { name: next.name, uid: next.uid, why: 'a rollout could not finish' } };
  const young = pods.filter((pod) => !old.includes(pod) && skewMs !== undefined && pod.createdAt < changedAt + skewMs);
  if (request.isMarked || young.length === 0) return 'replaced';
  const replacements = young.map((pod) => ({ name: pod.name, uid: pod.uid }));
  return { replacements, restart: { message: 'its new pods are not marked yet', since } };
}

/**
 * Why a replacement pod fails. Pods that were already stuck do not count, nor does a surplus pod while its sibling
 * starts.
 */
function whyReplacementFails(
  object: WorkloadObject,
  pods: readonly WorkloadPod[],
  request: RestartRequest,
  now: number,
): string | undefined {
  const awaited = pods.filter(
    ({ uid, trouble }) => trouble && (!request.pods.has(uid) || trouble.kind === 'terminating'),
  );
  const failed = failedPods(awaited, now);
  if (failed.length < awaited.length) return undefined;
  return failed[0] === undefined ? whyNoPods(object) : troubleText(failed[0]);
}
