import { restartPolicyOf, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import { hasStartedSince, type KubeClient, listPodOwners, mayPredate, type PodGroup } from '../../../pkg/kube/index.ts';
import { splitOwner } from '../../../pkg/kube/workloads/owner-name.ts';
import { CLOCKS_APART_MS } from '../../rotation/gates/clocks-agree.ts';
import type { MachineObservation } from '../../rotation/observation.ts';
import type { StaleWorkload } from '../../rotation/workloads/model.ts';
import { lastStopped } from '../workloads/last-stopped.ts';
import type { RestartRequests } from '../workloads/requests.ts';
import { type Entry, entryOf, readRollouts } from '../workloads/rollouts.ts';
import { Survey, type SurveyQuery } from '../workloads/survey.ts';

export { ownerText, parseOwner } from '../workloads/owner.ts';

/**
 * Caches the last search for pods that may lack the new CA. A pod that starts with the new CA keeps it, so an old
 * result errs on the safe side, and all pods are listed once per stage instead of once per reconcile.
 */
export interface WorkloadMemory {
  scan?: Scan | undefined;
  /** When each node last booted by its own clock, and how far that clock is ahead of this host's. */
  boots?: Map<string, { readonly at: number; readonly aheadMs: number }>;
}

/** Remembers the boots of the ready nodes. Only a current Lease shows how far a node's clock is ahead. */
export function noteBoots(memory: WorkloadMemory, machines: readonly MachineObservation[]): void {
  memory.boots ??= new Map();
  for (const { name, talos, node } of machines) {
    const at = talos.known ? talos.value.bootedAt : undefined;
    if (at !== undefined && node.known && node.value?.ready)
      memory.boots.set(name, { at, aheadMs: Math.max(0, node.value.clockAheadMs) });
  }
}

interface Scan {
  readonly key: string;
  /** Until this time, pods are not listed again, even while the operation waits for workloads to restart. */
  freshUntil: number;
  bundledAt: ReadonlyMap<string, number>;
  entries: Listed[];
}

interface Listed extends Entry {
  readonly group: PodGroup;
}

/** The input for finding pods that may lack the new CA. Times are on the operation's clock, in ms since the epoch. */
export interface WorkloadQuery extends SurveyQuery {
  /** How far the wall clock, which pod timestamps use, is ahead of `now`. */
  readonly aheadMs: number;
  /** When each namespace got the root CA bundle. */
  readonly bundledAt: ReadonlyMap<string, number>;
  /** When the namespaces that are not in `bundledAt` got the new CA; Infinity if they have not. */
  readonly publishedAt: number;
}

/** While restarts are awaited, pods are listed again at an average of at most 100 a second. */
const RESCAN_MS_PER_POD = 10;
const MIN_RESCAN_MS = 10_000;
/** Above this many changed namespaces, one list of all pods is cheaper than a list for each. */
const MAX_NAMESPACE_SCANS = 20;

/** Workloads whose pods may lack the new Kubernetes CA, in restart order. */
export async function readStaleWorkloads(
  client: KubeClient,
  query: WorkloadQuery,
  memory: WorkloadMemory,
  requests: RestartRequests = new Map(),
  survey: Survey = new Survey(),
): Promise<StaleWorkload[]> {
  const freshUntil = memory.scan?.freshUntil;
  const scan = await currentScan(client, query, memory);
  // An annotation on a workload ends this wait, so the workloads are read as often as the pods.
  if (scan.freshUntil !== freshUntil && query.operation.status.reason === 'AwaitingWorkloadRestarts') survey.expire();
  memory.scan = scan;
  const factsOf = await survey.read(
    client,
    query,
    scan.entries.map(({ group }) => group),
  );
  for (const entry of scan.entries) {
    const { group } = entry;
    const newestPodAt = Math.max(...group.traits.map(({ createdAt }) => createdAt));
    entry.workload = { ...factsOf(group), pods: group.pods.length, newestPodAt };
  }
  const changedAt = (namespace: string): number => trustedSince(query, namespace);
  const policy = restartPolicyOf(query.operation.spec);
  const { excludeNodes: excluded, skipWorkloads: skipped } = query.operation.spec;
  const { operation, now, aheadMs } = query;
  const skewMs = aheadMs + CLOCKS_APART_MS;
  const stopped = lastStopped(query.operation, requests);
  return readRollouts(
    client,
    {
      policy,
      now,
      aheadMs,
      changedAt,
      requests,
      excluded,
      skipped,
      stopped,
      skewMs,
      operation,
      ownPod: survey.ownPod,
      files: survey.filesFor(client, query),
    },
    scan.entries,
  );
}

async function currentScan(client: KubeClient, query: WorkloadQuery, memory: WorkloadMemory): Promise<Scan> {
  const { scan: last, boots } = memory;
  const { operation, now, bundledAt, publishedAt } = query;
  const { stage, reason } = operation.status;
  const key = [operation.metadata.uid, stage, publishedAt, bundledAt.size > 0, operation.spec.excludeNodes].join();
  const isAwaited = reason === 'RestartingWorkloads' || reason === 'AwaitingWorkloadRestarts';
  const isDue = now >= (last?.freshUntil ?? 0);
  const changed = new Set([
    ...[...bundledAt.keys()].filter((name) => memory.scan?.bundledAt.get(name) !== bundledAt.get(name)),
    ...(isDue ? namespacesAtHandOff(operation) : []),
  ]);
  if (last?.key !== key || changed.size > MAX_NAMESPACE_SCANS || (isAwaited && isDue)) {
    // Neither the memory nor this call may keep the old scan while the new one grows.
    memory.scan = undefined;
    return scanPods(client, query, boots).then(({ entries, pods }) => ({
      key,
      bundledAt,
      entries,
      freshUntil: now + Math.max(MIN_RESCAN_MS, pods * RESCAN_MS_PER_POD),
    }));
  }
  for (const namespace of changed) {
    const { entries, pods } = await scanPods(client, query, boots, namespace);
    if (isDue) last.freshUntil = Math.max(last.freshUntil, now) + pods * RESCAN_MS_PER_POD;
    last.entries = [...last.entries.filter((each) => each.namespace !== namespace), ...entries];
  }
  last.bundledAt = bundledAt;
  return last;
}

/** The namespaces of the workloads that the hand-off asks the owner to restart. */
function namespacesAtHandOff({ status }: TalosOperation): string[] {
  const { owners = [] } = status.caRotation.staleWorkloads ?? {};
  return status.reason === 'AwaitingCredentials' ? owners.map((owner) => splitOwner(owner).namespace) : [];
}

async function scanPods(
  client: KubeClient,
  query: WorkloadQuery,
  boots: WorkloadMemory['boots'],
  namespace?: string,
): Promise<{ entries: Listed[]; pods: number }> {
  let pods = 0;
  const owners = await listPodOwners(client, { namespace }, (pod) => {
    pods += 1;
    if (query.operation.spec.excludeNodes?.includes(pod.spec.nodeName ?? '')) return false;
    const changedAt = trustedSince(query, pod.metadata.namespace ?? '');
    // A boot writes every pod's ca.crt again, before any container starts.
    const boot = boots?.get(pod.spec.nodeName ?? '');
    if (boot && boot.at - boot.aheadMs > changedAt + query.aheadMs && hasStartedSince(pod, boot.at)) return false;
    return mayPredate(pod, changedAt, query.aheadMs + CLOCKS_APART_MS, newestOldPodAt(query.operation, changedAt));
  });
  return { entries: owners.map((group) => ({ ...entryOf(group), group })), pods };
}

/** The creation time of the newest stale pod, if the pods were listed after this change. */
function newestOldPodAt({ status }: TalosOperation, changedAt: number): number | undefined {
  const cutoff = status.caRotation.stalePodCutoff;
  return cutoff && Date.parse(cutoff.listedAt) >= changedAt ? Date.parse(cutoff.createdAt) : undefined;
}

function trustedSince({ bundledAt, publishedAt }: WorkloadQuery, namespace: string): number {
  return bundledAt.get(namespace) ?? publishedAt;
}
