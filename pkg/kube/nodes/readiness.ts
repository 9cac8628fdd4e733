import type { PodObject } from '../objects.ts';
import { parseTime } from '../times.ts';
import type { KubeClient } from '../transport/client.ts';
import { isKubeError, unlessMissing } from '../transport/errors.ts';
import { createMemberReader, isKeptRunning, isStateful, type MemberReader } from '../workloads/members.ts';
import { splitOwner } from '../workloads/owner-name.ts';
import { cannotStart, findsNoNode, isReady, troubleAt, troubleOf } from '../workloads/pod-trouble.ts';
import { controllerOf, isMirrorPod, podsOnNode } from '../workloads/pods.ts';
import { discoverOwner } from '../workloads/read-owner.ts';
import { readWorkload, wantedPods } from '../workloads/workloads.ts';

/** How ready a workload was before one of its pods was stopped. */
export interface Readiness {
  /** `namespace/Kind/name` */
  readonly owner: string;
  readonly ready: number;
  /** The UIDs of its unready pods that were not on the node. They do not explain why it is less ready later. */
  readonly unready?: string[] | undefined;
  /** The names of its pods on other nodes, if it may need a majority and has several on this one. */
  readonly elsewhere?: string[] | undefined;
  /** Set unless the owner is a Deployment, StatefulSet or DaemonSet. */
  readonly apiVersion?: string | undefined;
  /** How many pods an operator's workload had, if an unready one was on the node. Its majority is counted from them. */
  readonly pods?: number | undefined;
}

/** The workloads that have a pod on a node. */
export interface NodeReadiness {
  /** Those whose pod there is ready, and those that need an unready one to be created again. */
  readonly serving: readonly Readiness[];
  /** Their pods, on any node, that keep running but are no longer ready, and since when. */
  readonly lapses: readonly { readonly pod: string; readonly since: number }[];
}

/** Reads how ready the workloads of a node are. Without `now`, a pod between two crashes counts as ready. */
export async function readReadiness(
  client: KubeClient,
  node: string,
  membersIn: MemberReader,
  now: number = Infinity,
): Promise<NodeReadiness> {
  const isUp = (pod: PodObject): boolean => isReady(pod, now);
  const isHere = ({ spec }: PodObject): boolean => spec.nodeName === node;
  const here = (await podsOnNode(client, node)).filter((pod) => !isMirrorPod(pod));
  const all = await Promise.all([...new Set(here.flatMap(({ metadata }) => metadata.namespace ?? []))].map(membersIn));
  const workloads = all.flat().filter((each) => isKeptRunning(each) && each.pods.some(isHere));
  const serving = workloads.flatMap((group) => {
    const { owner, restartable, pods } = group;
    const isCounted = !restartable && pods.length >= 3 && pods.some(isUp) && !pods.filter(isHere).every(isUp);
    const stopped = pods.find((pod) => isHere(pod) && (isCounted || isUp(pod)));
    if (stopped === undefined) return [];
    const others = pods.filter((pod) => !isHere(pod));
    const unready = others.filter((pod) => !isUp(pod));
    const isShared = isStateful(group) && pods.length - others.length > 1;
    return {
      owner,
      ready: pods.filter(isUp).length,
      ...(unready.length > 0 && { unready: unready.map(({ metadata }) => metadata.uid) }),
      ...(isShared && { elsewhere: others.map(({ metadata }) => metadata.name) }),
      ...(!restartable && { apiVersion: controllerOf(stopped)?.apiVersion }),
      ...(isCounted && { pods: pods.length }),
    };
  });
  return { serving, lapses: workloads.flatMap(({ pods }) => pods.flatMap(lapseOf)) };
}

function lapseOf(pod: PodObject): NodeReadiness['lapses'] {
  const { since = 0 } = troubleOf(pod) ?? {};
  const starts = pod.status?.containerStatuses?.map(({ state }) => parseTime(state?.running?.startedAt) ?? since) ?? [];
  const wasReady = starts.length > 0 && starts.every((start) => start < since);
  return wasReady ? [{ pod: `${pod.metadata.namespace}/${pod.metadata.name}`, since }] : [];
}

/**
 * How far a pod has come that is not ready yet.
 * - `pending`: it awaits the scheduler's decision.
 * - `unplaced`: no node can take it.
 * - `placed`: it has a node, but may not have its volumes.
 * - `started`: its kubelet has mounted its volumes, and has run a container or failed to create one.
 */
export type PodPlacement = 'pending' | 'unplaced' | 'placed' | 'started';

/** Why a workload has fewer ready pods than before. */
export interface Outage {
  readonly owner: string;
  /**
   * - `unplaced`: no node can take its pod, which may be waiting for the drained one.
   * - `broken`: its container cannot be created.
   * - `starting`: anything else. It may be slow, or depend on another workload.
   */
  readonly state: 'unplaced' | 'broken' | 'starting';
  readonly text: string;
  /** How many more pods must become ready. */
  readonly missing: number;
  /** Its pods that have turned unready or were created since. Absent if there are none. */
  readonly newPods?: readonly PodPlacement[];
  /** A container of its new pod has run, so the pod was created, placed and given its volumes. */
  readonly hasRun?: true;
  /** Every pod in `Readiness.elsewhere` is ready, so only pods from the node are missing. */
  readonly isReadyElsewhere?: true;
}

/** Options for `readOutages`. */
export interface OutageOptions {
  /** Nodes whose pods are not expected to be ready. */
  readonly excluded?: readonly string[] | undefined;
  readonly membersIn?: MemberReader;
  /** The time in ms since the epoch. Without it, a pod between two crashes counts as ready. */
  readonly now?: number | undefined;
}

/** The workloads that are less ready than before, unless that is because they were deleted or scaled down. */
export async function readOutages(
  client: KubeClient,
  workloads: readonly Readiness[],
  { excluded = [], membersIn = createMemberReader(client), now = Infinity }: OutageOptions = {},
): Promise<Outage[]> {
  const outages = workloads.map(async (before): Promise<Outage[]> => {
    const { owner } = before;
    const all = (await membersIn(splitOwner(owner).namespace)).find((each) => each.owner === owner)?.pods ?? [];
    const pods = all.filter((pod) => !excluded.includes(pod.spec.nodeName ?? ''));
    const ready = pods.filter((pod) => isReady(pod, now)).length;
    if (ready >= before.ready && all.length >= (before.pods ?? 0)) return [];
    const scale = await readScale(client, before);
    const wanted = Math.min(before.ready, scale - (all.length - pods.length));
    const missing = Math.min(before.pods ?? 0, scale) - all.length;
    if (ready >= wanted) return missing > 0 ? [{ owner, missing, state: 'starting', text: 'it has no new pod' }] : [];
    const isUp = (name: string): boolean => pods.some((pod) => pod.metadata.name === name && isReady(pod, now));
    const outage = explain(before, pods, { ready, wanted, now });
    return [before.elsewhere?.every(isUp) ? { ...outage, isReadyElsewhere: true } : outage];
  });
  return (await Promise.all(outages)).flat();
}

/** Finds the pod that explains why fewer are ready than wanted. */
function explain(
  { owner, unready = [] }: Readiness,
  pods: readonly PodObject[],
  { ready, wanted, now }: { readonly ready: number; readonly wanted: number; readonly now: number },
): Outage {
  const missing = wanted - ready;
  const count = wanted > 1 ? `${ready} of ${wanted} pods are ready, and ` : '';
  const awaited = pods.filter((each) => !isReady(each, now) && !unready.includes(each.metadata.uid));
  const { unplaced = [], placed = [] } = Object.groupBy(awaited, (each) => (findsNoNode(each) ? 'unplaced' : 'placed'));
  const [pod] = unplaced.length >= missing ? unplaced : [...placed, ...unplaced];
  if (pod === undefined) return { owner, missing, state: 'starting', text: `${count}it has no new pod` };
  const state = findsNoNode(pod) ? 'unplaced' : cannotStart(pod) ? 'broken' : 'starting';
  return {
    owner,
    missing,
    state,
    text: `${count}its pod ${pod.metadata.name} ${troubleAt(pod, now)?.text}`,
    newPods: awaited.map(placementOf),
    ...(hasRun(pod) && { hasRun: true }),
  };
}

function placementOf(pod: PodObject): PodPlacement {
  if (!pod.spec.nodeName) return findsNoNode(pod) ? 'unplaced' : 'pending';
  return hasRun(pod) || cannotStart(pod) ? 'started' : 'placed';
}

function hasRun({ status }: PodObject): boolean {
  const containers = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
  return containers.some(
    ({ state, restartCount = 0 }) => (state?.running ?? state?.terminated) !== undefined || restartCount > 0,
  );
}

/** How many pods a workload should have now: 0 if it was deleted, and Infinity if its kind does not say. */
export async function readScale(client: KubeClient, { owner, apiVersion }: Omit<Readiness, 'ready'>): Promise<number> {
  const { namespace, kind, name } = splitOwner(owner);
  if (apiVersion === undefined) {
    if (kind !== 'Deployment' && kind !== 'StatefulSet' && kind !== 'DaemonSet') return Infinity;
    const workload = await readWorkload(client, { kind, namespace, name }).catch(unlessMissing);
    return workload === undefined ? 0 : wantedPods(kind, workload);
  }
  try {
    const api = await discoverOwner(client, owner, apiVersion);
    if (api === undefined) return Infinity;
    if (!api.hasScale) return (await api.read()) ? Infinity : 0;
    return (await api.read<{ spec?: { replicas?: number } }>('scale'))?.spec?.replicas ?? 0;
  } catch (error) {
    // The API server answers 500 if the resource omits its replicas, or its conversion webhook is down.
    if (isKubeError(error) && (error.status ?? 0) >= 500) return Infinity;
    throw error;
  }
}
