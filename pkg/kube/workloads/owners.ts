import type { KubeObject, OwnerReference, PodObject } from '../objects.ts';
import { parseTime } from '../times.ts';
import { type CallOptions, type KubeClient, pathOf } from '../transport/client.ts';
import { listSome } from '../transport/lists.ts';
import { hasRunBefore, initialisedAt } from './pod-init.ts';
import { type PodTraits, traitsOf } from './pod-traits.ts';
import { controllerOf, isFinished, isMirrorPod, mountsRootCa, scanPods } from './pods.ts';
import { REWRITTEN_WITHIN_MS, runningContainers, wasRestartedInPlace } from './stopped-containers.ts';
import { type SystemRole, systemRoleOf } from './system-role.ts';
import { restartTimeIn } from './workloads.ts';

/** The kind of a pod's owner. `Pod` means that it has none, and `Other` is an owner that Ichor cannot restart. */
export type OwnerKind = 'Deployment' | 'StatefulSet' | 'DaemonSet' | 'ReplicaSet' | 'Job' | 'Pod' | 'Other';

/** Pods of one owner that have not been restarted since a given time. */
export interface StalePods {
  readonly owner: OwnerKind;
  readonly namespace: string;
  /** The owner's name. For `Other` it includes the kind, as in `Rollout/web`. */
  readonly name: string;
  /** The sorted names of the owner's pods that have not been restarted. */
  readonly pods: readonly string[];
  /** The earliest container start among these pods, in ms since the epoch by the clock of that pod's node. */
  readonly oldestStartAt: number;
  /**
   * True for a Deployment, StatefulSet or DaemonSet, which `restartWorkload` can restart. Users must restart the rest.
   */
  readonly restartable: boolean;
  /** The cluster service that these pods provide, if any: networking, DNS or CSR approval. */
  readonly system?: SystemRole;
}

/** The pods of one owner, with the traits of each. */
export interface PodGroup extends StalePods {
  readonly traits: readonly PodTraits[];
}

/** Selects the pods to list. */
export interface PodQuery extends CallOptions {
  readonly namespace?: string | undefined;
  /** In kubectl's syntax. */
  readonly labelSelector?: string | undefined;
}

/** Groups the running pods that mount `kube-root-ca.crt` and match `isStale` by owner, sorted by namespace, kind and name. */
export async function listPodOwners(
  client: KubeClient,
  query: PodQuery,
  isStale: (pod: PodObject) => boolean,
): Promise<readonly PodGroup[]> {
  return await groupPodOwners(client, query, (pod) => isStale(pod) && mountsRootCa(pod));
}

/** Groups all running pods that match by owner, whatever they mount. Omits static pods. */
export async function groupPodOwners(
  client: KubeClient,
  query: PodQuery,
  matches: (pod: PodObject) => boolean,
): Promise<readonly PodGroup[]> {
  // Pods are listed by name, so the previous one is usually a replica of the same workload.
  let traits: PodTraits | undefined;
  const stale = await scanPods(client, query, (pod) => {
    if (!matches(pod) || !isLiveWorkload(pod)) return undefined;
    traits = traitsOf(pod, traits);
    return summaryOf(pod, traits);
  });
  return await groupSummaries(client, query, stale);
}

/** The same for pods that have been listed already. */
export async function groupPods(client: KubeClient, pods: readonly PodObject[]): Promise<readonly PodGroup[]> {
  const summaries = pods.filter(isLiveWorkload).map((pod) => summaryOf(pod, traitsOf(pod)));
  return await groupSummaries(client, {}, summaries);
}

async function groupSummaries(client: KubeClient, query: PodQuery, pods: readonly PodSummary[]): Promise<PodGroup[]> {
  const replicaSets = pods.some((pod) => pod.owner?.kind === 'ReplicaSet')
    ? await deploymentsByReplicaSet(client, query)
    : new Map<string, string>();
  return group(pods, replicaSets);
}

/**
 * Whether a pod may have read `ca.crt` before it changed at `changedAt`. Pod times come from clocks that may be `skewMs`
 * off. A pod from a rollout that was requested after the change is newer. So is one
 * that was created after `newestOldAt`, the creation of the newest old pod in a list that was made after the change.
 */
export function mayPredate(pod: PodObject, changedAt: number, skewMs: number, newestOldAt: number = Infinity): boolean {
  if (wasRestartedInPlace(pod, 'ca', changedAt)) return false;
  return !isMadeAfter(pod, changedAt, skewMs, newestOldAt) && predates(pod, changedAt + skewMs);
}

/** The same for a pod whose containers have restarted. They may read a copy that an init container made before. */
export function mayKeepCopy(
  pod: PodObject,
  changedAt: number,
  skewMs: number,
  newestOldAt: number = Infinity,
): boolean {
  const isOlder = predates(pod, changedAt + skewMs, initialisedAt(pod) ?? Infinity);
  return isOlder && hasRunBefore(pod) && !isMadeAfter(pod, changedAt, skewMs, newestOldAt);
}

function isMadeAfter(pod: PodObject, changedAt: number, skewMs: number, newestOldAt: number): boolean {
  return (madeAt(pod) > newestOldAt && isRestartAfter(madeAt(pod), changedAt)) || isFromRestart(pod, changedAt, skewMs);
}

/**
 * Whether a restart after the change created this pod. The annotation alone does not show that, because an operator may
 * write it on a pod that it keeps. Only the built-in controllers, which copy it from a template, get the benefit of skew.
 */
function isFromRestart(pod: PodObject, changedAt: number, skewMs: number): boolean {
  const requestedAt = restartTimeIn(pod.metadata.annotations);
  if (requestedAt === undefined || !isRestartAfter(requestedAt, changedAt)) return false;
  return isRestartAfter(madeAt(pod), isApps(controllerOf(pod)?.apiVersion ?? '') ? changedAt - skewMs : requestedAt);
}

/** Whether each running container of a pod started at or after `moment`, by the clock of its node. */
export function hasStartedSince(pod: PodObject, moment: number): boolean {
  return isRestartAfter(startOf(pod), moment);
}

/** Whether a restart was requested at or after `moment`. Restart times are written in whole seconds. */
export function isRestartAfter(requestedAt: number | undefined, moment: number): boolean {
  return requestedAt !== undefined && requestedAt >= Math.floor(moment / 1_000) * 1_000;
}

export function predates(pod: PodObject, moment: number, readAt: number = startOf(pod)): boolean {
  return madeAt(pod) < moment && readAt < moment + REWRITTEN_WITHIN_MS;
}

interface PodSummary {
  readonly namespace: string;
  readonly name: string;
  readonly owner: OwnerReference | undefined;
  readonly startedAt: number;
  readonly system: SystemRole | undefined;
  readonly traits: PodTraits;
}

function summaryOf(pod: PodObject, traits: PodTraits): PodSummary {
  const { namespace = '', name } = pod.metadata;
  return {
    namespace,
    name,
    owner: traits.controller,
    startedAt: startOf(pod),
    system: systemRoleOf(pod),
    traits,
  };
}

/**
 * The pod's creation time by the API server's clock. A pod created after the root CA changed has the new `ca.crt`,
 * whatever its node's clock says.
 */
function madeAt(pod: PodObject): number {
  return parseTime(pod.metadata.creationTimestamp) ?? Number.NEGATIVE_INFINITY;
}

function isLiveWorkload(pod: PodObject): boolean {
  return !isMirrorPod(pod) && !isFinished(pod) && pod.metadata.deletionTimestamp === undefined;
}

/**
 * When the oldest running container started, because each reads its files at startup. Infinity if none is running yet.
 */
function startOf(pod: PodObject): number {
  return Math.min(...runningContainers(pod).flatMap(({ startedAt }) => parseTime(startedAt) ?? []));
}

async function deploymentsByReplicaSet(
  client: KubeClient,
  { namespace, labelSelector: _ofPods, ...options }: PodQuery,
): Promise<ReadonlyMap<string, string>> {
  const path = pathOf(
    'apis',
    'apps',
    'v1',
    ...(namespace === undefined ? [] : ['namespaces', namespace]),
    'replicasets',
  );
  const request = { path, metadataOnly: true, doing: 'list the ReplicaSets', ...options };
  const { items } = await listSome(client, request, (set: KubeObject) => {
    const owner = controllerOf(set);
    return owner?.kind === 'Deployment' && isApps(owner.apiVersion)
      ? ([set.metadata.uid, owner.name] as const)
      : undefined;
  });
  return new Map(items);
}

function group(pods: readonly PodSummary[], replicaSets: ReadonlyMap<string, string>): PodGroup[] {
  const groups = Map.groupBy(pods, (pod) => {
    const { owner, name } = ownerOf(pod, replicaSets);
    return JSON.stringify([pod.namespace, owner, name]);
  });
  return [...groups.entries()]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([key, members]) => {
      const [namespace, owner, name] = JSON.parse(key) as [string, OwnerKind, string];
      const system = members[0]?.system;
      return {
        owner,
        namespace,
        name,
        pods: members.map((pod) => pod.name).sort(),
        oldestStartAt: Math.min(...members.map((pod) => pod.startedAt)),
        restartable: owner === 'Deployment' || owner === 'StatefulSet' || owner === 'DaemonSet',
        ...(system !== undefined && { system }),
        traits: members.map((pod) => pod.traits),
      };
    });
}

/** The kind and name of a pod's workload. `replicaSets` has the Deployment of each ReplicaSet, by UID. */
export function ownerOf(
  pod: Pick<PodSummary, 'name' | 'owner'>,
  replicaSets: ReadonlyMap<string, string>,
): { owner: OwnerKind; name: string } {
  const { owner } = pod;
  if (owner === undefined) return { owner: 'Pod', name: pod.name };
  if (owner.kind === 'ReplicaSet' && isApps(owner.apiVersion)) {
    const deployment = replicaSets.get(owner.uid);
    return deployment === undefined
      ? { owner: 'ReplicaSet', name: owner.name }
      : { owner: 'Deployment', name: deployment };
  }
  if ((owner.kind === 'StatefulSet' || owner.kind === 'DaemonSet') && isApps(owner.apiVersion)) {
    return { owner: owner.kind, name: owner.name };
  }
  if (owner.kind === 'Job') return { owner: 'Job', name: owner.name };
  return { owner: 'Other', name: `${owner.kind}/${owner.name}` };
}

/** Whether the API group is `apps`. Other groups also have kinds such as StatefulSet, which Ichor cannot restart. */
function isApps(apiVersion: string): boolean {
  return apiVersion.startsWith('apps/');
}
