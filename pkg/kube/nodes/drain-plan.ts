import type { PodObject } from '../objects.ts';
import { parseTime } from '../times.ts';
import { controllerOf, isFinished, isMirrorPod } from '../workloads/pods.ts';

/** A pod that a drain evicts. */
export interface EvictedPod {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  /** The pod has no controller, so nothing recreates it. It is still evicted, and the plan must say so. */
  readonly unmanaged: boolean;
  /** The pod has an emptyDir volume, whose contents are lost on eviction. */
  readonly losesData: boolean;
  /** The pod is already terminating, so the drain only waits for it. */
  readonly leaving: boolean;
}

/** A pod that a drain leaves alone. */
export interface StayingPod {
  readonly namespace: string;
  readonly name: string;
  /**
   * - `daemon-set`: its DaemonSet would recreate it at once.
   * - `mirror`: it is a static pod, which the kubelet runs from a file.
   * - `returned`: it bypasses the cordon and was created after the drain began, so it would return after every
   *   eviction.
   */
  readonly why: 'daemon-set' | 'mirror' | 'returned';
}

/** What draining a node would do. */
export interface DrainPlan {
  readonly evict: readonly EvictedPod[];
  readonly stay: readonly StayingPod[];
}

/**
 * Options for planning a drain. `since` is when the drain began, in ms since the epoch. Without it, pods that arrived
 * on the cordoned node during the drain are evicted too.
 */
export interface DrainOptions {
  readonly since?: number | undefined;
}

/**
 * Classifies the pods of one node as `kubectl drain --ignore-daemonsets --delete-emptydir-data --force` does. Pods
 * without a controller are evicted too: the node reboots either way, and a graceful termination is better than being
 * killed. Like kubectl, it does not wait for pods that arrived after the drain began. For example, cilium-operator
 * tolerates every taint and returns at once if this is the only control plane.
 */
export function planDrain(pods: readonly PodObject[], { since }: DrainOptions = {}): DrainPlan {
  const evict: EvictedPod[] = [];
  const stay: StayingPod[] = [];
  for (const pod of [...pods].sort((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1))) {
    const at = { namespace: pod.metadata.namespace ?? '', name: pod.metadata.name };
    if (isMirrorPod(pod)) stay.push({ ...at, why: 'mirror' });
    else if (controllerOf(pod)?.kind === 'DaemonSet' && !isFinished(pod)) stay.push({ ...at, why: 'daemon-set' });
    else if (hasReturned(pod, since)) stay.push({ ...at, why: 'returned' });
    else {
      evict.push({
        ...at,
        uid: pod.metadata.uid,
        unmanaged: controllerOf(pod) === undefined,
        losesData: (pod.spec.volumes ?? []).some((volume) => volume.emptyDir !== undefined),
        leaving: pod.metadata.deletionTimestamp !== undefined,
      });
    }
  }
  return { evict, stay };
}

/** How far the clock of an API server may be ahead of the one that timed the drain. */
const CLOCK_SKEW_MS = 120_000;

/**
 * Whether the pod arrived on the cordoned node after the drain began at `since`. Unless it tolerates the cordon or sets
 * `nodeName`, it must be newer than `since` by at least the allowed clock skew.
 */
function hasReturned(pod: PodObject, since = Number.POSITIVE_INFINITY): boolean {
  return isMadeAfter(pod, bypassesCordon(pod) ? since : since + CLOCK_SKEW_MS);
}

/** Whether a pod like this one can start on a cordoned node. */
export function bypassesCordon(pod: PodObject): boolean {
  return toleratesCordon(pod) || isPinned(pod);
}

interface ManagedPodFields {
  readonly managedFields?: readonly { readonly fieldsV1?: { readonly 'f:spec'?: object } }[];
}

/** Whether the pod was created with `spec.nodeName`. If the scheduler set it, `managedFields` does not list it. */
export function isPinned({ metadata }: PodObject): boolean {
  const { managedFields = [] } = metadata as ManagedPodFields;
  return managedFields.some(({ fieldsV1 }) => 'f:nodeName' in (fieldsV1?.['f:spec'] ?? {}));
}

/** The taint of a cordoned Node. Pods that tolerate it are scheduled despite `spec.unschedulable`. */
const CORDONED = 'node.kubernetes.io/unschedulable';

function toleratesCordon({ spec }: PodObject): boolean {
  return (spec.tolerations ?? []).some(
    ({ key = '', operator, effect = '' }) =>
      (key === CORDONED || (key === '' && operator === 'Exists')) && (effect === '' || effect === 'NoSchedule'),
  );
}

/**
 * Whether the pod was created at or after `since`. Creation times are whole seconds by the API server's clock, so a pod
 * created in the drain's first second may count as older and be evicted once more.
 */
function isMadeAfter({ metadata }: PodObject, since: number): boolean {
  const madeAt = parseTime(metadata.creationTimestamp);
  return madeAt !== undefined && madeAt >= since;
}

function keyOf(pod: PodObject): string {
  return `${pod.metadata.namespace}/${pod.metadata.name}`;
}
