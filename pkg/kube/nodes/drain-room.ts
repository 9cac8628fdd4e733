import type { PodObject } from '../objects.ts';
import type { KubeClient } from '../transport/client.ts';
import type { PodAtStake } from './drain-workloads.ts';
import { createRoomReader } from './room.ts';
import type { DestinationReader } from './ties.ts';

/** A pod without room. See `PodAtStake`. */
export interface Lack {
  readonly priority: number;
  readonly fitsNowhere: boolean;
}

/** Predicts which movable pods fit on no other node. Each node's drain counts by itself. */
export async function podsWithoutRoom(
  client: KubeClient,
  pods: readonly PodObject[],
  stakes: readonly PodAtStake[],
  destinationsOf: DestinationReader,
): Promise<Map<string, Lack>> {
  const [leftOver, lacking] = [createRoomReader(client), new Map<string, Lack>()];
  const objects = new Map(pods.map((pod) => [`${pod.metadata.namespace}/${pod.metadata.name}`, pod]));
  const movable = stakes.filter(({ isTied, state }) => !isTied && (state === 'ready' || state === 'starting'));
  for (const own of Map.groupBy(movable, ({ node }) => node).values()) {
    const reads = byClaim(own).flatMap(({ pod }) => {
      const object = objects.get(pod);
      return object ? destinationsOf(object).then((found) => ({ ...found, pod })) : [];
    });
    const moving = await Promise.all(reads);
    const nodes = moving[0]?.nodes ?? [];
    for (const each of await leftOver(moving, nodes)) {
      const fitsNowhere = (await leftOver([each], nodes)).length > 0;
      lacking.set(each.pod, { priority: each.spec.priority ?? 0, fitsNowhere });
    }
  }
  return lacking;
}

/**
 * Sorts a node's pods by their claim to room. Within a priority, a replica comes first if another on the node must stop
 * after it. Single pods come next, and last the one replica that each workload can spare. The exception follows the
 * usual order: a Deployment replaces its pod at once, so it wins against a StatefulSet that leaves in the same round.
 */
function byClaim(pods: readonly PodAtStake[]): PodAtStake[] {
  const lasts = new Map(pods.map((pod) => [pod.owner, pod]));
  const isSpare = (pod: PodAtStake): boolean =>
    lasts.get(pod.owner) === pod && !pod.replicas?.here.some(({ isTied }) => isTied);
  const firstSingle = pods.find(({ replicas }) => replicas?.ready === 1)?.replicas;
  const overtakes = ({ replicas }: PodAtStake): boolean =>
    firstSingle?.isStateful === true && replicas?.isStateful === false;
  const rank = (pod: PodAtStake): number => (pod.replicas?.ready === 1 ? 1 : isSpare(pod) && !overtakes(pod) ? 2 : 0);
  return pods.toSorted((a, b) => (b.priority ?? 0) - (a.priority ?? 0) || rank(a) - rank(b));
}
