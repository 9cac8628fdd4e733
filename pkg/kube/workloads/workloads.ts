import type { DisruptionBudgetObject, PodObject, WorkloadObject } from '../objects.ts';
import { selects } from '../selectors.ts';
import { parseTime, toTime } from '../times.ts';
import { type CallOptions, type KubeClient, pathOf } from '../transport/client.ts';
import { takenBack } from '../transport/errors.ts';
import { listAll, listSome } from '../transport/lists.ts';
import { idleSince, type PodTrouble, troubleOf } from './pod-trouble.ts';
import { annotatePod, controllerOf, isFinished, scanPods } from './pods.ts';
import { type SystemRole, systemRoleOf } from './system-role.ts';

/** A workload whose pods can be replaced by a new rollout. */
export interface WorkloadName {
  readonly kind: 'Deployment' | 'StatefulSet' | 'DaemonSet';
  readonly namespace: string;
  readonly name: string;
}

/** The progress of a rollout. */
export type RolloutState =
  | { readonly done: true }
  | {
      readonly done: false;
      /** What the rollout is waiting for, with pod counts. */
      readonly message: string;
    };

const RESTARTED_AT = 'kubectl.kubernetes.io/restartedAt';
const PLURAL = { Deployment: 'deployments', StatefulSet: 'statefulsets', DaemonSet: 'daemonsets' } as const;

/** Reads a workload. Throws a KubeError `not-found` if it does not exist. */
export async function readWorkload(
  client: KubeClient,
  of: WorkloadName,
  options: CallOptions = {},
): Promise<WorkloadObject> {
  return await client.request<WorkloadObject>({
    method: 'GET',
    path: pathFor(of),
    doing: `read the ${of.kind} ${of.namespace}/${of.name}`,
    ...options,
  });
}

/**
 * Starts a rollout that replaces every pod. It sets the same annotation as `kubectl rollout restart`, which GitOps
 * tools leave alone. The annotation's value is `at` (ms since the epoch), so repeating a call starts no second rollout.
 */
export async function restartWorkload(
  client: KubeClient,
  of: WorkloadName,
  at: number,
  options: CallOptions = {},
): Promise<WorkloadObject> {
  const doing = `restart the ${of.kind} ${of.namespace}/${of.name}`;
  const stored = await client.request<WorkloadObject>({
    method: 'PATCH',
    path: pathFor(of),
    body: { spec: { template: { metadata: { annotations: { [RESTARTED_AT]: toTime(at) } } } } },
    contentType: 'application/merge-patch+json',
    doing,
    ...options,
  });
  if (stored.spec.template.metadata?.annotations?.[RESTARTED_AT] === toTime(at)) return stored;
  throw takenBack({ server: client.server, doing, found: `its template does not have our ${RESTARTED_AT}` });
}

/** Annotates a pod as if a `kubectl rollout restart` at the time `at` had created it. */
export async function markRestarted(
  client: KubeClient,
  namespace: string,
  pod: Pick<WorkloadPod, 'name' | 'uid'>,
  at: number,
): Promise<void> {
  await annotatePod(client, { namespace, name: pod.name, uid: pod.uid }, { [RESTARTED_AT]: toTime(at) });
}

/**
 * When Ichor or kubectl last requested a restart, in ms since the epoch and truncated to seconds. `undefined` if the
 * annotation is missing or is not a valid time.
 */
export function restartAskedAt({ spec }: WorkloadObject): number | undefined {
  return restartTimeIn(spec.template.metadata?.annotations);
}

/** The restart time in the annotations of a pod template, or of a pod created from it. */
export function restartTimeIn(annotations: Readonly<Record<string, string>> | undefined): number | undefined {
  const text = annotations?.[RESTARTED_AT];
  try {
    return parseTime(text);
  } catch {
    return undefined;
  }
}

/** Why a restart would not replace pods by itself, in one clause; `undefined` when it would. */
export function whyNotRestartable(workload: WorkloadObject): string | undefined {
  if (workload.spec.paused === true) return 'its rollouts are paused';
  const { type, rollingUpdate: { partition = 0 } = {} } = workload.spec.updateStrategy ?? {};
  if (type === 'OnDelete') return 'its update strategy is OnDelete';
  return partition > 0 ? `its rollouts stop at partition ${partition}` : undefined;
}

/** How many pods a workload should have. */
export function wantedPods(kind: WorkloadName['kind'], { spec, status }: WorkloadObject): number {
  return kind === 'DaemonSet' ? (status?.desiredNumberScheduled ?? 0) : (spec.replicas ?? 1);
}

/** Whether the latest rollout has replaced every pod and all of them are available. */
export function rolloutState(kind: WorkloadName['kind'], workload: WorkloadObject): RolloutState {
  const { metadata, status = {} } = workload;
  if ((status.observedGeneration ?? 0) < (metadata.generation ?? 0)) {
    return { done: false, message: 'its controller has not seen the change yet' };
  }
  const isDaemonSet = kind === 'DaemonSet';
  const wanted = wantedPods(kind, workload);
  const updated = (isDaemonSet ? status.updatedNumberScheduled : status.updatedReplicas) ?? 0;
  const available = (isDaemonSet ? status.numberAvailable : status.availableReplicas) ?? 0;
  const surplus = isDaemonSet ? 0 : (status.replicas ?? 0) - updated;
  if (updated < wanted) return { done: false, message: `${updated} of ${wanted} pods are new` };
  if (surplus > 0) return { done: false, message: `${surplus} old pods are still there` };
  if (available < wanted) return { done: false, message: `${available} of ${wanted} new pods are available` };
  return { done: true };
}

/** A PodDisruptionBudget that covers a workload's pods. */
export interface CoveringBudget {
  readonly name: string;
  /** Why the PodDisruptionBudget allows no disruption now, or `undefined` if it allows one. */
  readonly exhausted: string | undefined;
  /** Set if it allows none although every pod is healthy: `operated` if it belongs to another object. */
  readonly strict?: 'plain' | 'operated' | undefined;
}

/** The budgets that cover a workload's pods. */
export async function coveringBudgets(
  client: KubeClient,
  namespace: string,
  workload: WorkloadObject,
  options: CallOptions = {},
): Promise<CoveringBudget[]> {
  const { items } = await listAll<DisruptionBudgetObject>(client, {
    path: pathOf('apis', 'policy', 'v1', 'namespaces', namespace, 'poddisruptionbudgets'),
    doing: `list the PodDisruptionBudgets of ${namespace}`,
    ...options,
  });
  return budgetsOf(workload, items);
}

function budgetsOf(workload: WorkloadObject, budgets: readonly DisruptionBudgetObject[]): CoveringBudget[] {
  const labels = workload.spec.template.metadata?.labels ?? {};
  return budgets
    .filter(({ spec }) => selects(spec.selector, labels))
    .map((budget) => ({ name: budget.metadata.name, exhausted: whyExhausted(budget), strict: strictnessOf(budget) }));
}

function strictnessOf({ metadata, status }: DisruptionBudgetObject): CoveringBudget['strict'] {
  if (status?.disruptionsAllowed !== 0 || !status.expectedPods || status.currentHealthy < status.expectedPods)
    return undefined;
  if (status.desiredHealthy < status.expectedPods) return undefined;
  return metadata.ownerReferences?.length ? 'operated' : 'plain';
}

function whyExhausted({ metadata, status }: DisruptionBudgetObject): string | undefined {
  if (status === undefined || (status.observedGeneration ?? 0) < (metadata.generation ?? 0))
    return 'its status is not up to date';
  const { disruptionsAllowed, currentHealthy, desiredHealthy } = status;
  return disruptionsAllowed < 1 ? `it needs ${desiredHealthy} healthy pods and has ${currentHealthy}` : undefined;
}

/** Lists every workload of these kinds with its budgets, and keeps what `pick` returns. Takes one list per kind. */
export async function scanWorkloads<Kept>(
  client: KubeClient,
  kinds: Iterable<WorkloadName['kind']>,
  pick: (name: WorkloadName, workload: WorkloadObject, budgets: readonly CoveringBudget[]) => Kept | undefined,
): Promise<Kept[]> {
  const { items: all } = await listAll<DisruptionBudgetObject>(client, {
    path: pathOf('apis', 'policy', 'v1', 'poddisruptionbudgets'),
    doing: 'list the PodDisruptionBudgets',
  });
  const budgets = Map.groupBy(all, ({ metadata }) => metadata.namespace);
  return await listWorkloads(client, kinds, (name, workload) =>
    pick(name, workload, budgetsOf(workload, budgets.get(name.namespace) ?? [])),
  );
}

/** Like `scanWorkloads`, without the budgets. */
export async function listWorkloads<Kept>(
  client: KubeClient,
  kinds: Iterable<WorkloadName['kind']>,
  pick: (name: WorkloadName, workload: WorkloadObject) => Kept | undefined,
): Promise<Kept[]> {
  const lists = [...kinds].map(async (kind) => {
    const request = { path: pathOf('apis', 'apps', 'v1', PLURAL[kind]), doing: `list the ${kind}s` };
    const { items } = await listSome(client, request, (workload: WorkloadObject) => {
      const { namespace = '', name } = workload.metadata;
      return pick({ kind, namespace, name }, workload);
    });
    return items;
  });
  return (await Promise.all(lists)).flat();
}

/** A pod of a workload. */
export interface WorkloadPod {
  readonly name: string;
  readonly uid: string;
  readonly node: string | undefined;
  /** Whether the pod is ready. Always false for a terminating pod. */
  readonly isReady: boolean;
  readonly system: SystemRole | undefined;
  readonly createdAt: number;
  /** Why the pod is not ready, or `undefined` if it is. */
  readonly trouble: PodTrouble | undefined;
  /** Since when it has been running without ever being ready, as a standby may. */
  readonly idleSince?: number;
}

/** What `pick` returns for each pod of a workload that has not finished, terminating ones included. */
export async function podsOfWorkload<Kept>(
  client: KubeClient,
  of: WorkloadName,
  { spec: { selector } }: WorkloadObject,
  pick: (pod: PodObject) => Kept,
): Promise<readonly Kept[]> {
  const labelSelector = Object.entries(selector?.matchLabels ?? {}).map(([key, value]) => `${key}=${value}`);
  return await scanPods(client, { namespace: of.namespace, labelSelector: labelSelector.join() || undefined }, (pod) =>
    !isFinished(pod) && selects(selector, pod.metadata.labels ?? {}) && isControlledBy(pod, of) ? pick(pod) : undefined,
  );
}

/** The pods of a workload that have not finished, terminating ones included. */
export async function listWorkloadPods(
  client: KubeClient,
  of: WorkloadName,
  workload: WorkloadObject,
): Promise<readonly WorkloadPod[]> {
  return await podsOfWorkload(client, of, workload, workloadPodOf);
}

/** What a restart needs to know of a pod. */
export function workloadPodOf(pod: PodObject): WorkloadPod {
  const { name, uid, creationTimestamp } = pod.metadata;
  const trouble = troubleOf(pod);
  const idle = idleSince(pod);
  return {
    name,
    uid,
    node: pod.spec.nodeName,
    isReady: trouble === undefined,
    system: systemRoleOf(pod),
    createdAt: parseTime(creationTimestamp) ?? 0,
    trouble,
    ...(idle !== undefined && { idleSince: idle }),
  };
}

/**
 * Whether the workload owns the pod. This uses the owner reference, because selectors can overlap. A Deployment's
 * ReplicaSet is recognized by its name: that of the Deployment, followed by the pod template hash.
 */
function isControlledBy(pod: PodObject, { kind, name }: WorkloadName): boolean {
  const owner = controllerOf(pod);
  if (kind !== 'Deployment') return owner?.kind === kind && owner.name === name;
  const hash = pod.metadata.labels?.['pod-template-hash'];
  return (
    owner?.kind === 'ReplicaSet' && (hash === undefined || owner.name === `${name.slice(0, 252 - hash.length)}-${hash}`)
  );
}

function pathFor({ kind, namespace, name }: WorkloadName): string {
  return pathOf('apis', 'apps', 'v1', 'namespaces', namespace, PLURAL[kind], name);
}
