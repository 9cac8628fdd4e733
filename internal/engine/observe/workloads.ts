import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import {
  exhaustedBudget,
  isKubeError,
  isRestartAfter,
  type KubeClient,
  listPodOwners,
  mayPredate,
  readWorkload,
  restartAskedAt,
  rolloutState,
  type StalePods,
  SYSTEM_ROLES,
  type WorkloadName,
  whyNotRestartable,
} from '../../../pkg/kube/index.ts';
import { isRestartedBy } from '../../rotation/ca/stages/workloads-restarted.ts';
import { CLOCKS_APART_MS } from '../../rotation/gates/clocks-agree.ts';
import type { StaleWorkload } from '../../rotation/observation.ts';

/**
 * The last scan for stale pods. A pod that starts with the new CA never becomes stale, so an old scan errs on the safe
 * side, and all pods are listed once per stage instead of once per reconcile.
 */
export interface WorkloadMemory {
  scan?: Scan;
}

interface Scan {
  readonly key: string;
  /** Until then the scan is reused even while restarts are awaited. */
  readonly freshUntil: number;
  bundledAt: ReadonlyMap<string, number>;
  entries: Entry[];
}

interface Entry {
  readonly namespace: string;
  readonly workload: StaleWorkload;
  rollout?: Rollout;
  readAt?: number;
}

type Rollout = Pick<StaleWorkload, 'restart' | 'heldBy'> | 'replaced';

/** What decides whether a pod is stale. Times are the operation's, in ms since the epoch. */
export interface WorkloadQuery {
  readonly operation: TalosOperation;
  readonly now: number;
  /** How far the wall clock, which pods use, is ahead of the operation's time. */
  readonly aheadMs: number;
  /** When each namespace got the root CA bundle. */
  readonly bundledAt: ReadonlyMap<string, number>;
  /** When the other namespaces got the new CA; Infinity if they have not. */
  readonly publishedAt: number;
}

/** While restarts are awaited, pods are listed again at an average of at most 100 a second. */
const RESCAN_MS_PER_POD = 10;
const MIN_RESCAN_MS = 10_000;
/** Above this many changed namespaces, one list of all pods is cheaper than a list for each. */
const MAX_NAMESPACE_SCANS = 20;
const HELD_RECHECK_MS = 20_000;

/** Workloads whose pods may lack the new Kubernetes CA, in restart order. */
export async function readStaleWorkloads(
  client: KubeClient,
  query: WorkloadQuery,
  memory: WorkloadMemory,
): Promise<StaleWorkload[]> {
  const scan = await currentScan(client, query, memory.scan);
  memory.scan = scan;
  await readRollouts(client, query, scan.entries);
  return scan.entries.flatMap(({ workload, rollout }) => (rollout === 'replaced' ? [] : [{ ...workload, ...rollout }]));
}

async function currentScan(client: KubeClient, query: WorkloadQuery, last: Scan | undefined): Promise<Scan> {
  const { operation, now, bundledAt, publishedAt } = query;
  const { stage, reason } = operation.status;
  const key = [operation.metadata.uid, stage, publishedAt, bundledAt.size > 0].join();
  const isAwaited = reason === 'RestartingWorkloads' || reason === 'AwaitingWorkloadRestarts';
  const changed = [...bundledAt.keys()].filter((name) => last?.bundledAt.get(name) !== bundledAt.get(name));
  if (last?.key !== key || changed.length > MAX_NAMESPACE_SCANS || (isAwaited && now >= last.freshUntil)) {
    const { entries, pods } = await scanPods(client, query);
    return { key, bundledAt, entries, freshUntil: now + Math.max(MIN_RESCAN_MS, pods * RESCAN_MS_PER_POD) };
  }
  for (const namespace of changed) {
    const { entries } = await scanPods(client, query, namespace);
    last.entries = inRestartOrder([...last.entries.filter((each) => each.namespace !== namespace), ...entries]);
  }
  last.bundledAt = bundledAt;
  return last;
}

async function scanPods(
  client: KubeClient,
  query: WorkloadQuery,
  namespace?: string,
): Promise<{ entries: Entry[]; pods: number }> {
  let pods = 0;
  const owners = await listPodOwners(client, { namespace }, (pod) => {
    pods += 1;
    return mayPredate(pod, trustedSince(query, pod.metadata.namespace ?? ''), query.aheadMs + CLOCKS_APART_MS);
  });
  const entries = owners.map((each) => ({
    namespace: each.namespace,
    workload: {
      owner: ownerText(each),
      pods: each.pods.length,
      restartable: each.restartable,
      ...(each.system !== undefined && { system: each.system }),
    },
  }));
  return { entries: inRestartOrder(entries), pods };
}

function trustedSince({ bundledAt, publishedAt }: WorkloadQuery, namespace: string): number {
  return bundledAt.get(namespace) ?? publishedAt;
}

function inRestartOrder(entries: Entry[]): Entry[] {
  const rank = ({ workload: { system } }: Entry): number =>
    system === undefined ? SYSTEM_ROLES.length : SYSTEM_ROLES.indexOf(system);
  return entries.sort((a, b) => rank(a) - rank(b));
}

/** Reads the rollouts in progress and the next workload that can start one. The rest wait for their turn. */
async function readRollouts(client: KubeClient, query: WorkloadQuery, entries: readonly Entry[]): Promise<void> {
  let hasNext = false;
  for (const entry of entries) {
    const { workload, rollout, readAt = 0 } = entry;
    if (rollout === 'replaced' || !isRestartedBy(query.operation.spec.restartWorkloads, workload)) continue;
    if (hasNext && rollout === undefined) continue;
    if (rollout?.heldBy !== undefined && query.now - readAt < HELD_RECHECK_MS) continue;
    entry.rollout = await readRollout(client, parseOwner(workload.owner), trustedSince(query, entry.namespace));
    entry.readAt = query.now;
    hasNext ||= canStart(entry.rollout);
  }
}

function canStart(rollout: Rollout): boolean {
  return rollout !== 'replaced' && rollout.restart === undefined && rollout.heldBy === undefined;
}

/** `replaced` if the workload is gone, or has finished a rollout that was requested after `publishedAt`. */
export async function readRollout(client: KubeClient, workload: WorkloadName, publishedAt: number): Promise<Rollout> {
  const object = await readWorkload(client, workload).catch((error: unknown) => {
    if (!isKubeError(error, 'not-found')) throw error;
  });
  if (object === undefined) return 'replaced';
  const why = whyNotRestartable(object);
  if (why !== undefined) return { heldBy: why };
  const rollout = rolloutState(workload.kind, object);
  const since = restartAskedAt(object);
  if (!rollout.done) return { restart: { message: rollout.message, ...(since !== undefined && { since }) } };
  if (isRestartAfter(since, publishedAt)) return 'replaced';
  const budget = await exhaustedBudget(client, workload.namespace, object);
  return budget === undefined ? {} : { heldBy: `PodDisruptionBudget ${budget.name}: ${budget.message}` };
}

/** How messages name a workload; `parseOwner` reads it back. */
export function ownerText({ namespace, owner, name }: Pick<StalePods, 'namespace' | 'owner' | 'name'>): string {
  return `${namespace}/${owner}/${name}`;
}

/** The workload behind such a text. Throws for one that no rollout can restart. */
export function parseOwner(text: string): WorkloadName {
  const [namespace, kind, name] = text.split('/');
  if (
    namespace === undefined ||
    name === undefined ||
    (kind !== 'Deployment' && kind !== 'StatefulSet' && kind !== 'DaemonSet')
  ) {
    throw new Error(`${text} is not a restartable workload`);
  }
  return { kind, namespace, name };
}
