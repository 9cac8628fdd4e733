import {
  type ConditionState,
  freshForMs,
  isFault,
  type OperationResource,
  TALOS_CLUSTER,
  TALOS_OPERATION,
  type TalosCluster,
} from '../../../api/v1alpha1/resources/index.ts';
import { blocksNothing } from '../../rotation/queue.ts';
import {
  type KubernetesStore,
  listForCluster,
  mergeOldArchives,
  objectsOf,
  parseOperation,
  pruneEvidence,
} from '../../store/kubernetes/index.ts';
import { rotating } from '../conditions.ts';
import type { ControllerContext } from '../context.ts';
import { syncMachines } from '../machine/sync.ts';
import { strandedRecords } from '../operation/interrupted.ts';
import { isRunning } from '../operation/order.ts';
import { trackKeyChanges } from './key-history.ts';
import { type ClusterKeys, loadKeys, secretVerdict } from './keys.ts';
import { followNodes, readNodes } from './nodes.ts';
import type { Nodes } from './status.ts';
import { type ClusterFacts, statusOf } from './summary.ts';

/** Reads a cluster's Secrets, operations and nodes, and writes its status. */
export async function refresh(
  context: ControllerContext,
  store: KubernetesStore,
  cluster: TalosCluster,
  observedInputs: string,
): Promise<void> {
  const { metadata } = cluster;
  const { keys, problem } = await loadKeys(context, store, cluster);
  const operations = await operationsOf(context, cluster, keys);
  const { running, changing, stranded } = activityOf(operations, Object.keys(keys?.files ?? {}));
  const nodes = problem ? { machines: [], machinesIncomplete: problem.message } : await readNodes(context, store);
  const switched = keys && running === undefined && (await followNodes(context, store, keys, nodes));
  if (switched) {
    context.events.record(cluster, { type: 'Warning', reason: 'BundleSwitched', note: switched });
    return refresh(context, store, cluster, observedInputs);
  }

  const now = context.clock.now();
  const override = changing && rotating(changing);
  const notReady = await syncMachines(context, cluster, { nodes, override });
  const history = keys && (await trackKeyChanges(store, keys.history.keyChanges, operations, now));
  const secret = await secretVerdict(context, cluster, keys, nodes);
  const facts = { keys, problem, nodes, notReady, changing, stranded, history, secret, now };
  const staleAt = new Date(now + freshForMs(context.resyncMs)).toISOString();
  const status = { ...statusOf(cluster, facts), staleAt, observedInputs, activeOperation: running?.metadata.name };
  await objectsOf(context.client, TALOS_CLUSTER, metadata.namespace).replaceStatus(cluster, status);
  announce(context, cluster, status.conditions);
  announceEndpoints(context, cluster, nodes);

  const { historyLimit } = cluster.spec;
  if (historyLimit === undefined || keys === undefined || running !== undefined) return;
  const names = operations.map((each) => each.metadata.name);
  await mergeOldArchives(context.client, store, historyLimit);
  await pruneEvidence(store, historyLimit, names);
}

interface Activity extends Pick<ClusterFacts, 'changing' | 'stranded'> {
  readonly running: OperationResource | undefined;
}

function activityOf(operations: readonly OperationResource[], files: readonly string[]): Activity {
  const started = operations.filter(isRunning);
  const running = started.find((each) => !blocksNothing(each)) ?? started[0];
  // Leave out operations that are blocked in preflight: they have not taken over any existing rotation record yet.
  const resuming = started.filter(({ status }) => status?.stage !== 'Pending' || status.phase !== 'Paused');
  return {
    running,
    changing: running && running.status?.stage !== 'Pending' ? parseOperation(running) : undefined,
    stranded: strandedRecords(files, resuming),
  };
}

/**
 * Lists a cluster's operations. If a rotation record has no operation, the cache may be stale, so this asks the API
 * server.
 */
async function operationsOf(
  { client, operations }: ControllerContext,
  { metadata }: TalosCluster,
  keys: ClusterKeys | undefined,
): Promise<readonly OperationResource[]> {
  const cached = operations.ofCluster(metadata);
  if (strandedRecords(Object.keys(keys?.files ?? {}), cached.filter(isRunning)).length === 0) return cached;
  return listForCluster(objectsOf<OperationResource>(client, TALOS_OPERATION, metadata.namespace), metadata.name);
}

/** How long Kubernetes keeps an Event by default. */
const EVENT_TTL_MS = 3_600_000;

/** The last Event about the endpoints of each TalosCluster, by UID. */
const announced = new Map<string, { readonly note: string; readonly at: number }>();

/** Keeps a Warning Event while an endpoint is gone. It is no condition, because the cluster is healthy. */
function announceEndpoints({ events, clock }: ControllerContext, cluster: TalosCluster, nodes: Nodes): void {
  const [note, at, { uid }] = [nodes.endpointWarning, clock.now(), cluster.metadata];
  for (const [key, last] of announced) if (at - last.at >= EVENT_TTL_MS) announced.delete(key);
  if (note === undefined || announced.get(uid)?.note === note) return;
  announced.set(uid, { note, at });
  events.record(cluster, { type: 'Warning', reason: 'EndpointGone', note });
}

/** Records one Warning Event for each new reason. A running rotation does not count as a fault. */
function announce({ events }: ControllerContext, cluster: TalosCluster, conditions: readonly ConditionState[]): void {
  const known = new Set(['ReEncrypting']);
  for (const { type, reason, message } of conditions.filter(isFault)) {
    const isNew = !cluster.status?.conditions.some((each) => each.type === type && each.reason === reason);
    if (!isNew || known.has(reason)) continue;
    known.add(reason);
    events.record(cluster, { type: 'Warning', reason, note: message });
  }
}
