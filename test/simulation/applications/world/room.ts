// Memory on the nodes and in the namespace's quota. All sizes are in GiB.
import { type App, type AppSpec, graceOf, nodesFor, PINNED_NODE, type Pod, type Site } from './model.ts';

export const NODE_MEMORY = 8;

const LARGE = { pod: 16, node: 1_024 };

type Cluster = Pick<Site, 'world' | 'apps' | 'room'>;

export const memoryOf = ({ memory = 0, placement }: AppSpec): number => (placement === 'large' ? LARGE.pod : memory);

export const priorityOf = ({ spec }: App): number => spec.priority ?? 0;

export const requestsOf = (pods: readonly Pod[]): number => pods.reduce((sum, { app }) => sum + memoryOf(app.spec), 0);

export const podsOf = ({ apps }: Cluster): Pod[] => apps.flatMap(({ pods }) => pods);

export function allocatable({ room }: Cluster, node: string): number {
  return room.hasLargeNode && node === PINNED_NODE ? LARGE.node : room.nodeMemory;
}

/** How many of an application's pods a node can hold, once those that are leaving or that it may preempt have gone. */
export function placesOn(cluster: Cluster, app: App, node: string): number {
  if (memoryOf(app.spec) === 0) return Infinity;
  const staying = podsOf(cluster).filter(
    (pod) => pod.node === node && pod.app !== app && !pod.deletedAt && priorityOf(pod.app) >= priorityOf(app),
  );
  return Math.floor((allocatable(cluster, node) - requestsOf(staying)) / memoryOf(app.spec));
}

/** The scheduler's words for the rule that keeps a new pod for this slot from a node, however much room that has. */
export function ruleAgainst({ world }: Cluster, { app, slot }: Pod, name: string): string | undefined {
  const { spec, pods, disks } = app;
  if (!nodesFor(world, spec).includes(name)) return "node(s) didn't match Pod's node affinity/selector";
  if ((disks.get(slot) ?? name) !== name) return "node(s) didn't match PersistentVolume's node affinity";
  const isTaken = spec.placement === 'apart' && pods.some(({ node }) => node === name);
  return isTaken ? "node(s) didn't match pod anti-affinity rules" : undefined;
}

function hasPlace(cluster: Cluster, pod: Pod, name: string): boolean {
  const siblings = pod.app.pods.filter((each) => each !== pod && each.node === name && !each.deletedAt);
  return siblings.length < placesOn(cluster, pod.app, name);
}

const nodesAllowed = (cluster: Cluster, pod: Pod): string[] =>
  nodesFor(cluster.world, pod.app.spec).filter((name) => !ruleAgainst(cluster, pod, name));

/** The nodes that could take a new pod in place of this one, if they are up and not cordoned. */
export function nodesThatFit(cluster: Cluster, pod: Pod): string[] {
  if (pod.app.spec.kind === 'DaemonSet') return [pod.slot];
  return nodesAllowed(cluster, pod).filter((name) => hasPlace(cluster, pod, name));
}

/** Whether an application misses a pod for want of quota or memory, so that no uncordon would help. */
export function lacksRoom(cluster: Cluster, app: App): boolean {
  const isLeftOver = (pod: Pod): boolean =>
    !pod.node && !pod.deletedAt && nodesAllowed(cluster, pod).length > 0 && nodesThatFit(cluster, pod).length === 0;
  return app.overQuota !== undefined || app.pods.some(isLeftOver);
}

/** A quota counts pending pods, and terminating ones until their grace period ends. */
export function quotaUsed(cluster: Cluster): number {
  const now = cluster.world.clock.now();
  return requestsOf(podsOf(cluster).filter(({ app, deletedAt = Infinity }) => now <= deletedAt + graceOf(app) * 1_000));
}

/** Why the API server refuses one more pod of this application, if it does. */
export function quotaRefusal(cluster: Cluster, { spec }: App): string | undefined {
  const { quota } = cluster.room;
  if (quota === undefined || quotaUsed(cluster) + memoryOf(spec) <= quota) return undefined;
  const amounts = Object.entries({ requested: memoryOf(spec), used: quotaUsed(cluster), limited: quota });
  return `exceeded quota: memory, ${amounts.map(([what, size]) => `${what}: requests.memory=${size}Gi`).join(', ')}`;
}
