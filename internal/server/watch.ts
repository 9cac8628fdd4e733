import { isDeepStrictEqual } from 'node:util';
import type { MessageInitShape } from '@bufbuild/protobuf';
import type { TalosOperation } from '../../api/v1alpha1/index.ts';
import type { Clock } from '../../pkg/clock/index.ts';
import type { Operation } from '../../proto/generated/ichor/v1/operation_pb.ts';
import type {
  WatchClusterResponseSchema,
  WatchClustersResponseSchema,
  WatchOperationResponseSchema,
} from '../../proto/generated/ichor/v1/service_pb.ts';
import { type ClusterOverview, type FleetCluster, newestFirst } from '../operations/fleet/fleet.ts';
import { abortedOperations, orAborted } from './aborted.ts';
import { clusterMessage, detailedCluster, detailedMessage, operationMessage, type Surroundings } from './messages.ts';
import { presentNodes, withFindings } from './node-states.ts';
import { type Related, relatedTo } from './related.ts';

const OPERATION_POLL_MS = 200;
const RELATED_POLL_MS = 1_000;
const CLUSTER_POLL_MS = 500;
const HEARTBEAT_MS = 10_000;

/**
 * How long a watch lasts. The client then reconnects and is authorized again, so revoked access ends within this time.
 */
const LIFETIME_MS = 60_000;

export interface Watcher {
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

export async function* watchOperation(
  cluster: FleetCluster,
  name: string,
  watcher: Watcher,
): AsyncIterable<MessageInitShape<typeof WatchOperationResponseSchema>> {
  let last: { readonly at: number; readonly related: Related } | undefined;
  async function read(): Promise<[TalosOperation, Surroundings]> {
    const operation = await orAborted(cluster, name, cluster.peek(name));
    const at = watcher.clock.monotonic();
    if (last === undefined || at - last.at >= RELATED_POLL_MS)
      last = { at, related: await relatedTo(cluster, operation) };
    return [operation, [await cluster.stop(), await cluster.nodes(), last.related]];
  }
  for await (const state of changes(read, OPERATION_POLL_MS, watcher)) {
    yield state === undefined ? {} : { operation: await detailedMessage(cluster, ...state) };
  }
}

export async function* watchCluster(
  cluster: FleetCluster,
  watcher: Watcher,
): AsyncIterable<MessageInitShape<typeof WatchClusterResponseSchema>> {
  const states = changes(
    () => Promise.all([cluster.overview(), cluster.nodes(), cluster.operations(), cluster.stop()]),
    CLUSTER_POLL_MS,
    watcher,
  );
  let listed: { readonly names: string; readonly aborted: Operation[] } | undefined;
  for await (const state of states) {
    if (state === undefined) {
      yield {};
      continue;
    }
    const [overview, nodes, operations, stop] = state;
    // The audit trail is long, and only an operation that goes can add an abort to it.
    const names = operations.map(({ metadata }) => metadata.name).join();
    if (listed?.names !== names) listed = { names, aborted: await abortedOperations(cluster, operations) };
    yield {
      cluster: detailedCluster(overview, cluster.selection),
      nodes: presentNodes(withFindings(nodes, overview.findings), operations, stop),
      operations: operations.toSorted(newestFirst).map((each) => operationMessage(cluster, each, stop)),
      aborted: listed.aborted,
    };
  }
}

/**
 * Streams the clusters that have changed. The whole list is resent only when a cluster is added or removed, because in
 * a large fleet some cluster changes every second.
 */
export async function* watchClusters(
  list: () => Promise<readonly ClusterOverview[]>,
  watcher: Watcher,
): AsyncIterable<MessageInitShape<typeof WatchClustersResponseSchema>> {
  let sent: readonly ClusterOverview[] | undefined;
  for await (const clusters of changes(list, CLUSTER_POLL_MS, watcher)) {
    if (clusters === undefined) {
      yield {};
      continue;
    }
    const complete = !isDeepStrictEqual(clusters.map(nameOf), sent?.map(nameOf));
    const changed = clusters.filter((each, index) => complete || !isDeepStrictEqual(each, sent?.[index]));
    sent = clusters;
    yield { clusters: changed.map(clusterMessage), complete };
  }
}

function nameOf({ namespace, name }: ClusterOverview): string {
  return `${namespace}/${name}`;
}

/** Yields a state when it changes, and `undefined` as a heartbeat when it does not. A slow reader skips states. */
async function* changes<State extends object>(
  read: () => Promise<State>,
  everyMs: number,
  { clock, signal }: Watcher,
): AsyncIterable<State | undefined> {
  const startedAt = clock.monotonic();
  let sentAt = startedAt;
  let sent: State | undefined;
  while (clock.monotonic() - startedAt < LIFETIME_MS) {
    const state = await read();
    const hasChanged = !isDeepStrictEqual(state, sent);
    if (hasChanged || clock.monotonic() - sentAt >= HEARTBEAT_MS) {
      sent = state;
      sentAt = clock.monotonic();
      yield hasChanged ? state : undefined;
    }
    await clock.sleep(everyMs, signal);
  }
}
