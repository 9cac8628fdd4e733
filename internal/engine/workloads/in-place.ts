import { type PodObject, parseTime, rolloutState, type WorkloadPod, wantedPods } from '../../../pkg/kube/index.ts';
import {
  isMarkFor,
  REWRITTEN_WITHIN_MS,
  runningContainers,
  runsOnce,
  type StopMark,
  stopMarkOf,
  unstopped,
} from '../../../pkg/kube/workloads/stopped-containers.ts';
import { podsOfWorkload, workloadPodOf } from '../../../pkg/kube/workloads/workloads.ts';
import { heldBefore, nextToEvict, whyMissing, whyNotEvicted, whyUnstable } from './evictions.ts';
import { isOwnPod } from './own-pod.ts';
import type { RestartRequest } from './requests.ts';
import { failedPods, mayHaveStalled, stuckPods, troubleText, whyStalled } from './stalls.ts';
import { standbysOf } from './standbys.ts';
import type { EvictionProgress, Subject } from './subject.ts';
import type { RestartFiles } from './survey.ts';

// A pod that holds data in an emptyDir must stay, so Talos stops its containers and the kubelet starts them
// again. The marks on the pods hold the whole progress. Nothing here ever asks for a rollout or an eviction.

/** What a restart in place is for. */
export interface InPlace {
  readonly change: StopMark['change'];
  /** Whether the pod with this UID may lack the change. */
  readonly isStale: (uid: string) => boolean;
  /** For a new key: whether that pod's token file has been renewed. */
  readonly isRenewed?: ((uid: string) => boolean) | undefined;
  /** For a new CA. Without it, the pods' files are taken to be new after the kubelet's longest delay. */
  readonly files?: Pick<RestartFiles, 'hasCurrentCa' | 'refreshedAt'> | undefined;
  /** Nodes whose pods do not count. */
  readonly excluded?: readonly string[] | undefined;
}

interface Pod extends WorkloadPod {
  readonly object: PodObject;
  /** Set if Ichor has marked it for this change. */
  readonly mark: StopMark | undefined;
  /** The running containers that may lack the change. */
  readonly old: readonly (string | undefined)[];
}

/** After this many failed attempts at one pod, the workload is left to its owner. */
const MAX_FAILURES = 3;
const RETRY_MS = 15_000;

/** A kubelet may sync a pod before it has seen the new ConfigMap, so Ichor asks again after this time. */
const REFRESH_MS = 5_000;

/** The next step of a restart in place. Without `request`, this process has not taken one. */
export async function inPlaceStep(
  subject: Subject,
  how: InPlace,
  request?: RestartRequest,
): Promise<EvictionProgress | 'replaced'> {
  const pods = await listPods(subject, how);
  const unfinished = afterLastStop(subject, pods, request);
  if (unfinished !== undefined) return unfinished;
  const old = pods.filter((pod) => pod.old.length > 0 && pod.trouble?.kind !== 'terminating');
  // A container that is between two crashes will start with whatever token its file has.
  const unrenewed = pods.find(({ uid, mark }) => how.isStale(uid) && !mark && how.isRenewed?.(uid) === false);
  const notRenewed = unrenewed && { heldBy: `the token of its pod ${unrenewed.name} has not been renewed` };
  const due = old.filter(({ uid, mark }) => mark ?? how.isRenewed?.(uid) !== false);
  const standbys = standbysOf(subject, pods.map(asSettled));
  const isStandby = (pod: Pod): boolean => standbys.some(({ uid }) => uid === pod.uid);
  const next = due.find(({ mark }) => mark) ?? due.find(isStandby) ?? nextToEvict(due);
  if (next === undefined) return notRenewed ?? 'replaced';
  if (standbys.length > 0 && !next.mark && !isStandby(next) && standbysOf(subject, pods).length === 0) {
    const since = Math.max(subject.changedAt, ...pods.map(({ mark }) => mark?.at ?? 0));
    return { restart: { message: 'its leader restarts once its standbys have had time to start', since } };
  }
  const unsteady = standbys.length > 0 ? undefined : await whyNotNow(subject, how, pods);
  if (unsteady !== undefined) return unsteady;
  const isWaiting = how.change === 'ca' && !next.mark;
  const hasCa = isWaiting ? await how.files?.hasCurrentCa(next.object) : undefined;
  const ready = pods.filter(({ isReady }) => isReady).length;
  if (hasCa && subject.operationNow >= subject.changedAt)
    return stepFor(subject, how, next, ready, subject.operationNow);
  const early = isWaiting && (hasCa === false ? awaitingCa(subject, how, next) : whyEarly(subject));
  return early || stepFor(subject, how, next, ready, stopMarkOf(next.object)?.caSeenAt);
}

/** A standby that Ichor has restarted looks unstable for a while, so this gives it the time that it has yet to run. */
function asSettled(pod: Pod): Pod {
  const isRestarted = pod.mark !== undefined || (stopMarkOf(pod.object) !== undefined && pod.idleSince !== undefined);
  return isRestarted && pod.trouble?.kind === 'unready' ? { ...pod, idleSince: -Infinity } : pod;
}

async function listPods({ client, name, object, changedAt, ownPod }: Subject, how: InPlace): Promise<Pod[]> {
  const pods = await podsOfWorkload(client, name, object, (pod): Pod => {
    const found = stopMarkOf(pod);
    const mark = isMarkFor(found, how.change, changedAt) ? found : undefined;
    const all =
      how.isStale(pod.metadata.uid) && !isOwnPod(ownPod, pod.metadata)
        ? runningContainers(pod).map(({ id }) => id)
        : [];
    return { ...workloadPodOf(pod), object: pod, mark, old: mark ? unstopped(pod, mark) : all };
  });
  return pods.filter(({ node = '' }) => !how.excluded?.includes(node));
}

/** Waits until the containers that were stopped last are gone, and as many pods are ready as before. */
function afterLastStop(
  { name, object, now, operationNow }: Subject,
  pods: readonly Pod[],
  request: RestartRequest | undefined,
): EvictionProgress | undefined {
  const { failure, evictedAt } = request ?? {};
  if (failure !== undefined && pods.some(({ uid, old }) => uid === failure.uid && old.length > 0)) {
    if (failure.count >= MAX_FAILURES) return leftBecause(failure.text);
    if (operationNow - failure.at < RETRY_MS) return { restart: { message: failure.text, since: failure.at } };
  }
  const last = pods.toSorted((a, b) => (a.mark?.at ?? 0) - (b.mark?.at ?? 0)).at(-1);
  if (last?.mark === undefined) return undefined;
  const since = Math.max(last.mark.at, evictedAt ?? 0);
  // Another process may have been killed before it sent the stops. They name their containers, so a repeat is harmless.
  if (last.old.length > 0)
    return evictedAt !== undefined && evictedAt >= last.mark.at
      ? { restart: { message: `its pod ${last.name} is stopping`, since } }
      : undefined;
  const minReadyMs = (object.spec.minReadySeconds ?? 0) * 1_000;
  const ready = pods.filter(
    (pod) => pod.isReady && (minReadyMs === 0 || readySince(pod.object) + minReadyMs <= now),
  ).length;
  const wanted = Math.min(last.mark.ready, wantedPods(name.kind, object));
  if (ready >= wanted) return undefined;
  const [failed] = mayHaveStalled(since, operationNow) ? failedPods([last], now) : [];
  return failed
    ? { heldBy: troubleText(failed), stalled: 'by-restart' }
    : { restart: { message: `${ready} of ${wanted} pods are ready`, since } };
}

/** A pod without a probe may stay ready through its restart, so the start of its containers counts too. */
function readySince(pod: PodObject): number {
  const changed = pod.status?.conditions?.find(({ type }) => type === 'Ready')?.lastTransitionTime;
  const times = [changed, ...runningContainers(pod).map(({ startedAt }) => startedAt)];
  return Math.max(...times.flatMap((time) => parseTime(time) ?? []));
}

/** The same rules as before an eviction: the workload must be steady, or its stuck pods must not matter. */
async function whyNotNow(
  subject: Subject,
  { excluded }: InPlace,
  pods: readonly Pod[],
): Promise<EvictionProgress | undefined> {
  const { name, object, now } = subject;
  const unstable = await whyUnstable(subject);
  if (unstable !== undefined) return unstable;
  const stuck = stuckPods(pods, now);
  const starting = pods.find((pod) => !pod.isReady && !stuck.includes(pod));
  if (starting !== undefined) return { restart: { message: troubleText(starting) } };
  if (stuck.length > 0) return heldBefore(whyNotEvicted(subject, pods, stuck));
  const rollout = rolloutState(name.kind, object);
  // Once a restart has begun, the workload's status only lags behind its pods. With an excluded node, it may never be done.
  if (rollout.done || excluded?.length || pods.some(({ mark }) => mark)) return undefined;
  return (
    heldBefore(whyStalled(object, pods, now) ?? whyMissing(subject, pods)) ?? { restart: { message: rollout.message } }
  );
}

/** A container that starts before the kubelet has rewritten `ca.crt` reads the old file. */
function awaitingCa({ changedAt, operationNow }: Subject, { files }: InPlace, { name, uid }: Pod): EvictionProgress {
  const askedAt = files?.refreshedAt.get(uid) ?? -Infinity;
  // The pauses grow with the wait, in case the kubelet is down.
  const isDue = operationNow - askedAt >= Math.max(REFRESH_MS, askedAt - changedAt);
  const restart = { message: `when its pod ${name} has the new ca.crt`, isEarly: true };
  return { restart, ...(isDue && { refresh: { name, uid } }) };
}

/** The same for a file that Ichor cannot read. A plan has no change yet. */
function whyEarly({ changedAt, operationNow }: Subject): EvictionProgress | undefined {
  const leftMs = changedAt + REWRITTEN_WITHIN_MS - operationNow;
  if (leftMs <= 0 || leftMs === Infinity) return undefined;
  return {
    restart: { message: `in ${Math.ceil(leftMs / 1_000)} s, when its pods have the new ca.crt`, isEarly: true },
  };
}

function stepFor(
  { operationNow }: Subject,
  { change }: InPlace,
  pod: Pod,
  ready: number,
  caSeenAt: number | undefined,
): EvictionProgress {
  const { name, uid, node, object } = pod;
  const containers = pod.old.filter((id) => id !== undefined);
  if (node === undefined || containers.length < pod.old.length)
    return leftBecause(`its pod ${name} does not name its containers`);
  const once = runsOnce(object);
  if (once !== undefined) return leftBecause(`the kubelet would not start its container ${once} again`);
  const mark = {
    at: operationNow,
    change,
    containers,
    ready: Math.max(ready, pod.mark?.ready ?? 0),
    ...(caSeenAt && { caSeenAt }),
  };
  return { evict: { name, uid, inPlace: { node, mark, system: pod.system } } };
}

function leftBecause(cause: string): EvictionProgress {
  const text = `it holds data in an emptyDir, and ${cause}`;
  return { heldBy: text, obstacle: text, procedure: 'not-stopped' };
}
