import type { Cluster } from '../../../proto/generated/ichor/v1/cluster_pb.ts';
import type { WatchClustersResponse } from '../../../proto/generated/ichor/v1/service_pb.ts';

/** Yields the whole list after each update, and `undefined` for a heartbeat. */
export async function* clusterLists(
  updates: AsyncIterable<WatchClustersResponse>,
): AsyncIterable<Cluster[] | undefined> {
  const known = new Map<string, Cluster>();
  for await (const { clusters, complete } of updates) {
    if (complete) known.clear();
    for (const cluster of clusters) known.set(`${cluster.namespace}/${cluster.name}`, cluster);
    yield complete || clusters.length > 0 ? [...known.values()] : undefined;
  }
}
