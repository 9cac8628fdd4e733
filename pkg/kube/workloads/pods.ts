import type { OwnerReference, PodObject } from '../objects.ts';
import { parseTime } from '../times.ts';
import { type CallOptions, type KubeClient, pathOf } from '../transport/client.ts';
import { listAll, listSome } from '../transport/lists.ts';
import type { PodName } from './evict.ts';

const PODS = pathOf('api', 'v1', 'pods');

/** Every pod of one node, finished ones too. */
export async function podsOnNode(
  client: KubeClient,
  node: string,
  options: CallOptions = {},
): Promise<readonly PodObject[]> {
  const { items } = await listAll<PodObject>(client, {
    path: PODS,
    query: { fieldSelector: `spec.nodeName=${node}` },
    doing: `list the pods of the node ${node}`,
    ...options,
  });
  return items;
}

/** Selects the pods to list. The default is every pod in the cluster. */
export interface PodQuery extends CallOptions {
  readonly namespace?: string | undefined;
  /** In kubectl's syntax: `app in (web, db)`. */
  readonly labelSelector?: string | undefined;
}

/** Lists the pods that match the query. */
export async function listPods(client: KubeClient, options: PodQuery = {}): Promise<readonly PodObject[]> {
  return await scanPods(client, options, (pod) => pod);
}

/** The latest creation time of any pod, in ms since the epoch; 0 without pods. */
export async function latestPodCreation(client: KubeClient): Promise<number> {
  const times = await scanPods(client, {}, (pod) => parseTime(pod.metadata.creationTimestamp));
  return times.reduce((latest, time) => Math.max(latest, time), 0);
}

/** Lists pods and keeps only what `pick` returns for each. Use it for a whole cluster: pod objects are large. */
export async function scanPods<Kept>(
  client: KubeClient,
  options: PodQuery,
  pick: (pod: PodObject) => Kept | undefined,
): Promise<readonly Kept[]> {
  const { namespace, labelSelector, ...call } = options;
  const { items } = await listSome(
    client,
    {
      query: { labelSelector },
      path: namespace === undefined ? PODS : pathOf('api', 'v1', 'namespaces', namespace, 'pods'),
      doing: namespace === undefined ? 'list all pods' : `list the pods of ${namespace}`,
      ...call,
    },
    pick,
  );
  return items;
}

/** The object's controlling owner, if it has one. */
export function controllerOf(pod: { readonly metadata: PodObject['metadata'] }): OwnerReference | undefined {
  return pod.metadata.ownerReferences?.find((owner) => owner.controller === true);
}

/** Whether this is the mirror of a static pod. Such a pod cannot be evicted and does not use the API. */
export function isMirrorPod(pod: PodObject): boolean {
  return pod.metadata.annotations?.['kubernetes.io/config.mirror'] !== undefined;
}

/** Whether the pod has succeeded or failed, so that none of its containers is running. */
export function isFinished(pod: PodObject): boolean {
  return pod.status?.phase === 'Succeeded' || pod.status?.phase === 'Failed';
}

/** Since when a pod has not been ready, in ms since the epoch. `undefined` if it is ready, or if that is not known. */
export function unreadySince({ metadata, status }: PodObject): number | undefined {
  const ready = status?.conditions?.find(({ type }) => type === 'Ready');
  if (ready === undefined) return status?.phase === 'Pending' ? parseTime(metadata.creationTimestamp) : undefined;
  return ready.status === 'True' ? undefined : parseTime(ready.lastTransitionTime);
}

/** Where the kubelet keeps a volume of a pod on its node. */
export function volumePath(podUid: string, plugin: 'empty-dir' | 'configmap' | 'projected', volume: string): string {
  return `/var/lib/kubelet/pods/${podUid}/volumes/kubernetes.io~${plugin}/${volume}`;
}

/** Whether the pod mounts `kube-root-ca.crt`, directly or in a projected volume, as every token mount does. */
export function mountsRootCa(pod: PodObject): boolean {
  return rootCaPaths(pod).length > 0;
}

/** Where its copies of that ConfigMap's `ca.crt` are on its node. */
export function rootCaPaths({ metadata, spec }: PodObject): string[] {
  return (spec.volumes ?? []).flatMap(({ name, configMap, projected }) =>
    (projected?.sources ?? [{ configMap }]).flatMap(({ configMap: source }) => {
      if (source?.name !== ROOT_CA) return [];
      const file = source.items?.find(({ key }) => key === 'ca.crt')?.path ?? 'ca.crt';
      return `${volumePath(metadata.uid, projected ? 'projected' : 'configmap', name)}/${file}`;
    }),
  );
}

const ROOT_CA = 'kube-root-ca.crt';

/** Names of the Secrets that the pod mounts. */
export function mountedSecrets(pod: PodObject): readonly string[] {
  const names = (pod.spec.volumes ?? []).flatMap((volume) => [
    volume.secret?.secretName,
    ...(volume.projected?.sources ?? []).map((source) => source.secret?.name),
  ]);
  return names.filter((name) => name !== undefined);
}

/** The pods of several nodes. */
export async function podsOnNodes(client: KubeClient, nodes: readonly string[]): Promise<PodObject[]> {
  return (await Promise.all(nodes.map((node) => podsOnNode(client, node)))).flat();
}

/** Sets annotations on the pod with this UID. */
export async function annotatePod(
  client: KubeClient,
  { namespace, name, uid }: PodName,
  annotations: Readonly<Record<string, string>>,
): Promise<void> {
  await client.request({
    method: 'PATCH',
    path: pathOf('api', 'v1', 'namespaces', namespace, 'pods', name),
    body: { metadata: { uid, annotations } },
    contentType: 'application/merge-patch+json',
    doing: `annotate the pod ${namespace}/${name}`,
  });
}
