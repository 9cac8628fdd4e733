import type { NodeObject, PodAffinityTerm, PodObject } from '../objects.ts';
import { selects } from '../selectors.ts';
import { type KubeClient, pathOf } from '../transport/client.ts';
import { listAll } from '../transport/lists.ts';
import type { MemberReader } from '../workloads/members.ts';
import { fits, hostPortsOf, isAmong } from '../workloads/placement.ts';
import { traitsOf } from '../workloads/pod-traits.ts';
import { isPinned } from './drain-plan.ts';
import type { NewPod } from './room.ts';
import { type PodVolume, readVolumes } from './volumes.ts';

/**
 * Whether no other node could run a pod's replacement, because of a selector, a volume, a host port or a rule about
 * other pods. This is a prediction: it ignores resources, and the pods of other namespaces.
 */
export type TieReader = (pod: PodObject) => Promise<boolean>;

/** Creates a reader for one observation. `known` holds the volumes of pods by UID, and may outlive it. */
export function createTieReader(
  client: KubeClient,
  membersIn: MemberReader,
  known: Map<string, PodVolume[]> = new Map(),
): TieReader {
  return tiesBy(createDestinationReader(client, membersIn, known));
}

/** The Nodes, and the test for those that could run a pod's replacement if they have room. */
export type DestinationReader = (pod: PodObject) => Promise<NewPod & { readonly nodes: readonly NodeObject[] }>;

/** A pod is tied if it has no destination. */
export function tiesBy(destinationsOf: DestinationReader): TieReader {
  return (pod) => destinationsOf(pod).then(({ nodes, suits }) => !nodes.some(suits));
}

/** Creates a reader for one observation, like `createTieReader`. */
export function createDestinationReader(
  client: KubeClient,
  membersIn: MemberReader,
  known: Map<string, PodVolume[]>,
): DestinationReader {
  let listing: Promise<{ readonly items: readonly NodeObject[] }> | undefined;

  return async (pod) => {
    const { namespace = '', uid } = pod.metadata;
    const { nodeName, ...spec } = pod.spec;
    const volumes = known.get(uid) ?? (await readVolumes(client, pod));
    known.set(uid, volumes);
    const others = (await membersIn(namespace)).flatMap(({ pods }) => pods).filter((each) => each.metadata.uid !== uid);
    const neighbours = others.filter((each) => each.spec.nodeName === nodeName);
    const isShared = ({ claim, isExclusive }: PodVolume): boolean =>
      isExclusive && neighbours.some((each) => traitsOf(each).claims.includes(claim));
    if (isPinned(pod) || volumes.some(isShared)) return { spec, nodes: [], suits: () => false };

    listing ??= listAll<NodeObject>(client, { path: pathOf('api', 'v1', 'nodes'), doing: 'list the Nodes' });
    const { items: nodes } = await listing;
    const suitsOthers = rulesAbout(others, pod, nodes);
    const suits = (node: NodeObject): boolean =>
      node.metadata.name !== nodeName &&
      !node.spec.unschedulable &&
      fits(spec, node) &&
      volumes.every((each) => isAmong(each.nodes, node)) &&
      suitsOthers(node);
    return { spec, nodes, suits };
  };
}

/** Builds the test of a node against a pod's host ports, and its required affinity and anti-affinity. */
function rulesAbout(
  others: readonly PodObject[],
  { spec }: PodObject,
  nodes: readonly NodeObject[],
): (node: NodeObject) => boolean {
  const nodesOf = (pods: readonly PodObject[]): NodeObject[] =>
    pods.flatMap((pod) => nodes.find(({ metadata }) => metadata.name === pod.spec.nodeName) ?? []);
  const domainsOf = ({ labelSelector, topologyKey }: PodAffinityTerm) => {
    const selected = nodesOf(others.filter(({ metadata }) => selects(labelSelector, metadata.labels ?? {})));
    const domainOf = ({ metadata }: NodeObject): string => metadata.labels?.[topologyKey] ?? metadata.name;
    const domains = new Set(selected.map(domainOf));
    return { isEmpty: domains.size === 0, has: (node: NodeObject): boolean => domains.has(domainOf(node)) };
  };
  const ports = hostPortsOf(spec);
  const taken = nodesOf(others.filter((each) => ports.some((port) => hostPortsOf(each.spec).includes(port))));
  const near = spec.affinity?.podAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.map(domainsOf) ?? [];
  const apart = spec.affinity?.podAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.map(domainsOf) ?? [];
  return (node) =>
    !taken.includes(node) &&
    near.every((domains) => domains.isEmpty || domains.has(node)) &&
    !apart.some((domains) => domains.has(node));
}
