import type { NodeObject, PodSpec } from '../objects.ts';
import type { KubeClient } from '../transport/client.ts';
import { isKubeError } from '../transport/errors.ts';
import { podsOnNode } from '../workloads/pods.ts';
import { freeOn, hasRoom, type Resources, requestsOf, without } from './resources.ts';

// An autoscaler or a preemption can prove these predictions wrong. So they may word a plan and order the work, but must
// never block, refuse or evict.

/** A pod that needs a node. */
export interface NewPod {
  readonly spec: PodSpec;
  /** Whether it could run on this node, given the room. */
  readonly suits: (node: NodeObject) => boolean;
}

/** Fits pods into nodes, both in the given order. Returns the pods that are left over, or none if it cannot tell. */
export type RoomReader = <Pod extends NewPod>(pods: readonly Pod[], nodes: readonly NodeObject[]) => Promise<Pod[]>;

/** How many nodes one prediction reads at most. */
const MOST_NODES = 20;

/** Creates a reader for one plan or drain. It lists the pods of a node at most once, and keeps only their sum. */
export function createRoomReader(client: KubeClient): RoomReader {
  const known = new Map<string, Promise<Resources | undefined>>();

  async function readFree(node: NodeObject): Promise<Resources | undefined> {
    if (node.status?.allocatable === undefined) return undefined;
    const { name } = node.metadata;
    const free = known.getOrInsertComputed(name, () =>
      podsOnNode(client, name).then((pods) => freeOn(node, pods), unpredictable),
    );
    return await free;
  }

  return async (pods, nodes) => {
    const left = new Map(pods.map((pod) => [pod, requestsOf(pod.spec)]));
    let count = 0;
    for (const node of nodes) {
      const suited = [...left].filter(([pod]) => pod.suits(node));
      if (suited.length === 0) continue;
      count += 1;
      let free = count > MOST_NODES ? undefined : await readFree(node);
      if (free === undefined) return [];
      for (const [pod, requests] of suited) {
        if (!hasRoom(free, requests)) continue;
        free = without(free, requests);
        left.delete(pod);
      }
    }
    return count === 0 ? [] : [...left.keys()];
  };
}

/** Ignores the failure of a call that only a prediction needs. */
export function unpredictable(error: unknown): undefined {
  if (!isKubeError(error)) throw error;
}
