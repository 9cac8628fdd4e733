import {
  listWorkloadPods,
  rolloutState,
  type WorkloadObject,
  type WorkloadPod,
  wantedPods,
} from '../../../pkg/kube/index.ts';
import { productTraits } from '../../../pkg/kube/products/table.ts';
import { isUnstable } from '../../../pkg/kube/workloads/pod-trouble.ts';
import { podsOfWorkload } from '../../../pkg/kube/workloads/workloads.ts';
import { isOwnPod } from './own-pod.ts';
import type { RestartRequest } from './requests.ts';
import { failedPods, mayHaveStalled, shortageOf, stuckPods, troubleText, whyNoPods, whyStalled } from './stalls.ts';
import { beforeLeader, ONLY_LEADER, standbysOf } from './standbys.ts';
import type { EvictionProgress, Subject } from './subject.ts';

// A workload whose rollout could not finish is restarted by evicting its pods one at a time. No rollout is requested for
// it, because an evicted pod's own ReplicaSet would then compete with the new one for the place that became free.

/** Why the workload is never given a rollout, in one clause. */
export async function whyNeverRolled({ client, name, object, ownPod }: Subject): Promise<string | undefined> {
  if (isAlwaysEvicted(object)) return ALL_AT_ONCE;
  const pods = ownPod ? await listWorkloadPods(client, name, object) : [];
  return pods.some((pod) => isOwnPod(ownPod, pod)) ? 'Ichor runs in one of its pods' : undefined;
}

function isAlwaysEvicted({ spec }: WorkloadObject): boolean {
  return productTraits({ labels: spec.template.metadata?.labels ?? {} }).rollsAllAtOnce === true;
}

const ALL_AT_ONCE = 'a rollout may stop all its pods at once';

const CREATION_MS = 120_000;

/** How the restart of a workload can begin: with a rollout, with an eviction, later, or not at all. */
export async function firstRestartStep(subject: Subject): Promise<EvictionProgress> {
  const { client, placement, name, object, now } = subject;
  const unstable = await whyUnstable(subject);
  if (unstable !== undefined) return unstable;
  const rollout = rolloutState(name.kind, object);
  const contended = await placement.contendedBy(name, object);
  const unsuited = await whyNeverRolled(subject);
  if (rollout.done && contended === undefined && unsuited === undefined) return {};
  const pods = await listWorkloadPods(client, name, object);
  const [standby] = standbysOf(subject, pods).filter((pod) => !isOwnPod(subject.ownPod, pod));
  if (standby !== undefined) {
    const evict = { name: standby.name, uid: standby.uid, why: ONLY_LEADER, isFirst: true, hasStandbys: true };
    return heldBefore(await whyNoPlace(subject, pods)) ?? { evict };
  }
  const stuck = stuckPods(pods, now);
  const [first] = stuck;
  const waiting = { restart: { message: rollout.done ? 'a pod is being replaced' : rollout.message } };
  if (pods.some((pod) => !pod.isReady && !stuck.includes(pod))) return waiting;
  if (first === undefined && !rollout.done)
    return heldBefore(whyStalled(object, pods, now) ?? whyMissing(subject, pods), shortageOf(subject, pods)) ?? waiting;
  const next = nextToEvict(pods.filter((pod) => !isOwnPod(subject.ownPod, pod)));
  const refused = heldBefore(whyNotEvicted(subject, pods, stuck) ?? (await whyNoPlace(subject, pods)));
  if (refused !== undefined || next === undefined) return refused ?? waiting;
  const noRollout = contended ? `a new pod needs an old one's ${contended}` : (unsuited ?? ALL_AT_ONCE);
  const why = first === undefined ? noRollout : troubleText(first);
  return { evict: { name: next.name, uid: next.uid, why, isFirst: true } };
}

/** No member of a StatefulSet is stopped beside one that is only between two crashes. */
export async function whyUnstable({ client, name, object, now }: Subject): Promise<EvictionProgress | undefined> {
  if (name.kind !== 'StatefulSet' || wantedPods(name.kind, object) <= 1) return undefined;
  const [pod] = await podsOfWorkload(client, name, object, (each) =>
    isUnstable(each, now) ? each.metadata.name : undefined,
  );
  return pod === undefined ? undefined : { restart: { message: `its pod ${pod} has only just restarted` } };
}

/** The progress of a workload that was stuck before Ichor's restart, if there is a cause. */
export function heldBefore(heldBy: string | undefined, more?: EvictionProgress): EvictionProgress | undefined {
  return heldBy === undefined ? undefined : { heldBy, stalled: 'before', ...more };
}

/**
 * Returns a message if a workload still lacks pods after its controller has had time to create them. The pods are
 * counted because only a Deployment reports that it cannot create one.
 */
export function whyMissing(
  { name, object, operationNow, changedAt }: Subject,
  pods: readonly WorkloadPod[],
): string | undefined {
  const wanted = wantedPods(name.kind, object);
  return pods.length < wanted && operationNow - changedAt >= CREATION_MS
    ? `it has only ${pods.length} of ${wanted} pods`
    : undefined;
}

/**
 * Why a workload with stuck pods must not be restarted by evictions, or `undefined` if they would not make it worse.
 */
export function whyNotEvicted(
  subject: Subject,
  pods: readonly WorkloadPod[],
  stuck: readonly WorkloadPod[],
): string | undefined {
  const { name, object, changedAt, leavesUnready } = subject;
  const [first] = stuck;
  if (first === undefined) return undefined;
  const ready = pods.length - stuck.length;
  const { updatedNumberScheduled = 0, desiredNumberScheduled = 0 } = object.status ?? {};
  // Do not evict from a StatefulSet, which may lose its quorum or not recreate the pod. Nor from a partly updated
  // DaemonSet, which would recreate the pod from a failing template.
  if (name.kind === 'StatefulSet' || updatedNumberScheduled < desiredNumberScheduled) return troubleText(first);
  if (ready === 0) return leavesUnready || nextToEvict(pods) === undefined ? troubleText(first) : undefined;
  // Do not evict if a stuck pod is recent: it may be the failed replacement of a pod that an earlier process evicted.
  const recent = stuck.find(({ createdAt }) => createdAt >= changedAt);
  // Do not evict a Deployment's only ready pod while another is failing: its replacement may fail in the same way.
  const failing =
    ready === 1 ? stuck.find(({ trouble }) => ['failing', 'unready'].includes(trouble?.kind ?? '')) : undefined;
  const warning = recent ?? (name.kind === 'Deployment' ? failing : undefined);
  return warning && troubleText(warning);
}

/** Why a workload's only ready pod must not be stopped: its replacement could not take its place. */
export async function whyNoPlace(
  { placement, name, object }: Subject,
  pods: readonly WorkloadPod[],
): Promise<string | undefined> {
  const [only, ...others] = pods.filter(({ isReady }) => isReady);
  if (name.kind === 'DaemonSet' || only?.node === undefined || others.length > 0) return undefined;
  return (await placement.takes(only.node, object))
    ? undefined
    : `its only ready pod is on ${only.node}, where no new pod can be scheduled`;
}

/**
 * Unschedulable pods are evicted first, or they would take the capacity that an eviction frees. Failed pods go last.
 */
const ORDER = ['unschedulable', undefined, 'failing', 'unready'] as const;

/** The pod whose turn is next. */
export function nextToEvict<Pod extends WorkloadPod>(pods: readonly Pod[]): Pod | undefined {
  const byAge = pods.toSorted((a, b) => a.createdAt - b.createdAt);
  return ORDER.flatMap((kind) => byAge.filter(({ trouble }) => trouble?.kind === kind))[0];
}

/**
 * Continues a restart by evictions, once as many pods are ready as before. A replacement pod created less than `skewMs`
 * after `changedAt` would seem to predate the new CA or key, so it gets the restart annotation.
 */
export async function nextRestartStep(
  subject: Subject,
  request: RestartRequest,
  skewMs: number | undefined,
): Promise<EvictionProgress | 'replaced'> {
  const { client, name, object, now, operationNow, changedAt } = subject;
  const pods = await listWorkloadPods(client, name, object);
  const old = pods.filter(({ uid }) => request.pods.has(uid));
  const since = request.evictedAt ?? request.at;
  const ready = pods.filter(({ isReady }) => isReady).length;
  const wanted = Math.min(request.ready ?? 0, wantedPods(name.kind, object));
  if (ready < wanted) {
    const heldBy = mayHaveStalled(since, operationNow) ? whyReplacementFails(object, pods, request, now) : undefined;
    return heldBy
      ? { heldBy, stalled: 'by-restart', ...shortageOf(subject, pods) }
      : { restart: { message: `${ready} of ${wanted} pods are ready`, since } };
  }
  const ofStandbys = request.hasStandbys && beforeLeader(subject, request, pods);
  if (ofStandbys) return ofStandbys;
  // Evict every pod that predates the restart. One restart serves both a new CA and a new service-account key, and the
  // two may affect different pods.
  const next = nextToEvict(old);
  const noRollout = request.hasStandbys ? ONLY_LEADER : 'a rollout could not finish';
  const why = isAlwaysEvicted(object) ? ALL_AT_ONCE : noRollout;
  if (next !== undefined) return { evict: { name: next.name, uid: next.uid, why } };
  const young = pods.filter(
    (pod) =>
      !old.includes(pod) &&
      !isOwnPod(subject.ownPod, pod) &&
      skewMs !== undefined &&
      pod.createdAt < changedAt + skewMs,
  );
  if (request.isMarked || young.length === 0) return 'replaced';
  const replacements = young.map((pod) => ({ name: pod.name, uid: pod.uid }));
  return { replacements, restart: { message: 'its new pods are not marked yet', since } };
}

/**
 * Why the replacement of an evicted pod fails. Ignores pods that were stuck before the restart, and reports nothing
 * while another new pod is still starting.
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
