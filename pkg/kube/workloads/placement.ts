import { createRoomReader, unpredictable } from '../nodes/room.ts';
import type { NodeObject, NodeTerms, PodSpec, WorkloadObject } from '../objects.ts';
import { selects } from '../selectors.ts';
import { type KubeClient, pathOf } from '../transport/client.ts';
import { isKubeError } from '../transport/errors.ts';
import { listAll } from '../transport/lists.ts';
import { type WorkloadName, wantedPods } from './workloads.ts';

/** Answers where the pods of a workload can run. Only `lacksRoom` considers resources and other workloads. */
export interface Placement {
  /**
   * Names what would deadlock a rollout that starts each new pod before it stops the old one: something that the old
   * pod holds and the new pod needs, such as a host port or a volume.
   */
  contendedBy(name: WorkloadName, workload: WorkloadObject): Promise<string | undefined>;
  /** Whether a new pod of the workload may be scheduled to this node. */
  takes(node: string, workload: WorkloadObject): Promise<boolean>;
  /** Predicts whether one more pod would not fit. A DaemonSet needs that room on each of its nodes. */
  lacksRoom(name: WorkloadName, workload: WorkloadObject): Promise<boolean>;
}

/** Lists the Nodes at most once, and only if an answer needs them. */
export function createPlacement(client: KubeClient): Placement {
  let listing: Promise<{ readonly items: readonly NodeObject[] }> | undefined;
  async function nodesFor({ spec: { template } }: WorkloadObject): Promise<NodeObject[]> {
    listing ??= listAll<NodeObject>(client, { path: pathOf('api', 'v1', 'nodes'), doing: 'list the Nodes' });
    return (await listing).items.filter((node) => fits(template.spec ?? {}, node));
  }
  const leftOver = createRoomReader(client);
  return {
    async contendedBy(name, workload) {
      if (!startsNewPodFirst(name.kind, workload)) return undefined;
      const pod = workload.spec.template.spec ?? {};
      if (name.kind === 'DaemonSet') return usesHostPort(pod) ? 'host port' : undefined;
      if (await hasExclusiveVolume(client, name.namespace, pod)) return 'volume';
      const keys = antiAffinityKeys(workload);
      if (!usesHostPort(pod) && keys.length === 0) return undefined;
      const nodes = await nodesFor(workload);
      const wanted = wantedPods(name.kind, workload);
      if (usesHostPort(pod) && nodes.length <= wanted) return 'host port';
      const domains = (key: string): number =>
        new Set(nodes.map(({ metadata }) => metadata.labels?.[key] ?? metadata.name)).size;
      return keys.some((key) => domains(key) <= wanted) ? 'place' : undefined;
    },
    takes: async (node, workload) => (await nodesFor(workload)).some(({ metadata }) => metadata.name === node),
    async lacksRoom({ kind }, workload) {
      const { spec = {} } = workload.spec.template;
      const nodes = (await nodesFor(workload).catch(unpredictable)) ?? [];
      const pods =
        kind === 'DaemonSet'
          ? nodes.map((own) => ({ spec, suits: (node: NodeObject) => node === own }))
          : [{ spec, suits: (node: NodeObject) => !node.spec.unschedulable }];
      return (await leftOver(pods, nodes)).length > 0;
    },
  };
}

/**
 * Whether a rollout stops all of a workload's pods before a new one is ready. Always false for a DaemonSet, although it
 * does stop its only pod on each node.
 */
export function stopsAllPods(kind: WorkloadName['kind'], workload: WorkloadObject): boolean {
  const wanted = wantedPods(kind, workload);
  if (kind !== 'Deployment') return kind === 'StatefulSet' && wanted === 1;
  return wanted > 0 && mostUnavailable(workload) >= wanted;
}

/** Whether a rollout keeps each old pod until its successor is ready. */
export function startsNewPodFirst(kind: WorkloadName['kind'], workload: WorkloadObject): boolean {
  if (kind === 'Deployment') return mostUnavailable(workload) === 0;
  return kind === 'DaemonSet' && Number.parseInt(String(workload.spec.updateStrategy?.rollingUpdate?.maxSurge), 10) > 0;
}

/** In how many batches a rollout replaces a workload's pods. */
export function rolloutBatches(kind: WorkloadName['kind'], workload: WorkloadObject): number {
  const { strategy, updateStrategy } = workload.spec;
  const wanted = wantedPods(kind, workload);
  const pods = (limit: number | string = 0): number =>
    typeof limit === 'number' ? limit : Math.ceil((Number.parseInt(limit, 10) * wanted) / 100);
  const atOnce =
    kind === 'Deployment'
      ? mostUnavailable(workload) + pods(strategy?.rollingUpdate?.maxSurge ?? '25%')
      : pods(updateStrategy?.rollingUpdate?.maxUnavailable) + pods(updateStrategy?.rollingUpdate?.maxSurge);
  return Math.ceil(wanted / Math.max(1, atOnce));
}

/** How many pods a Deployment's rollout may stop before it has a new one. Percentages are rounded down. */
function mostUnavailable({ spec: { strategy, replicas = 1 } }: WorkloadObject): number {
  if (strategy?.type === 'Recreate') return replicas;
  const { maxUnavailable = '25%', maxSurge = '25%' } = strategy?.rollingUpdate ?? {};
  const count =
    typeof maxUnavailable === 'number'
      ? maxUnavailable
      : Math.floor((Number.parseInt(maxUnavailable, 10) * replicas) / 100);
  return Number.parseInt(String(maxSurge), 10) === 0 ? Math.max(1, count) : count;
}

/** The ports of its node that a pod takes. On the host network, every declared port is one. */
export function hostPortsOf({ hostNetwork, containers = [] }: PodSpec): number[] {
  return containers
    .flatMap(({ ports = [] }) => ports)
    .flatMap(({ hostPort, containerPort = 0 }) => hostPort || (hostNetwork ? containerPort : []));
}

function usesHostPort(pod: PodSpec): boolean {
  return hostPortsOf(pod).length > 0;
}

/**
 * Whether the pod mounts a claim that only one node can attach. Two pods on the same node could both mount it, but few
 * programs can share their data directory.
 */
async function hasExclusiveVolume(client: KubeClient, namespace: string, { volumes = [] }: PodSpec): Promise<boolean> {
  for (const name of volumes.flatMap(({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName ?? [])) {
    const claim = await client
      .request<{ readonly spec: { readonly accessModes?: readonly string[] } }>({
        method: 'GET',
        path: pathOf('api', 'v1', 'namespaces', namespace, 'persistentvolumeclaims', name),
        doing: `read the PersistentVolumeClaim ${namespace}/${name}`,
      })
      .catch((error: unknown) => {
        if (!isKubeError(error, 'not-found', 'discovery')) throw error;
      });
    if (!claim?.spec.accessModes?.some((mode) => mode.endsWith('Many'))) return true;
  }
  return false;
}

/** The topology keys of the required anti-affinity rules that keep a workload's new pods away from its old ones. */
function antiAffinityKeys({ spec: { template } }: WorkloadObject): string[] {
  return (template.spec?.affinity?.podAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? [])
    .filter(({ labelSelector }) => selects(labelSelector, template.metadata?.labels ?? {}))
    .filter(({ matchLabelKeys }) => !matchLabelKeys?.includes('pod-template-hash'))
    .map(({ topologyKey }) => topologyKey);
}

/** Whether a node matches the terms of a node affinity, if there is one. */
export function isAmong(terms: NodeTerms | undefined, { metadata: { name, labels = {} } }: NodeObject): boolean {
  return (terms ?? [{}]).some(
    ({ matchExpressions = [], matchFields = [] }) =>
      selects({ matchExpressions }, labels) && selects({ matchExpressions: matchFields }, { 'metadata.name': name }),
  );
}

/** Whether a pod's selectors and tolerations allow a node. */
export function fits(pod: PodSpec, node: NodeObject): boolean {
  const { name, labels = {} } = node.metadata;
  if (pod.nodeName !== undefined) return pod.nodeName === name;
  const isWanted = isAmong(
    pod.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms,
    node,
  );
  const taints = (node.spec.taints ?? []).filter(({ effect }) => effect !== 'PreferNoSchedule');
  const isTolerated = taints.every((taint) =>
    pod.tolerations?.some(
      ({ key = '', operator, value = '', effect = '' }) =>
        ['', taint.key].includes(key) &&
        ['', taint.effect].includes(effect) &&
        (operator === 'Exists' || value === (taint.value ?? '')),
    ),
  );
  return isWanted && isTolerated && selects({ matchLabels: pod.nodeSelector ?? {} }, labels);
}
