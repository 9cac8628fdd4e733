import type { PodObject } from '../objects.ts';
import type { KubeClient } from '../transport/client.ts';
import type { PodName } from './evict.ts';
import { annotatePod } from './pods.ts';

// A restart in place leaves the pod's creation time as it was, and its containers' start times come from the node's
// clock. So Ichor notes on the pod which containers it is about to stop. Any later reader then knows, whatever the
// clocks say, that the other containers have started since.

const ANNOTATION = 'ichor.maesh.dev/stopped-containers';
const REFRESHED_AT = 'ichor.maesh.dev/refreshed-at';
const CA_SEEN = 'ca@';

/** Ichor's note on a pod that it restarts in place. It is stored as these fields, separated by spaces. */
export interface StopMark {
  /** What the pod's files held by then: the new Kubernetes CA, or a token of the new service-account key. */
  readonly change: 'ca' | 'key';
  /** In ms since the epoch, by the operation's clock. */
  readonly at: number;
  /** How many of the workload's pods were ready before. */
  readonly ready: number;
  /** As `NAME:ID`, which is how Talos ends their names. */
  readonly containers: readonly string[];
  /** When the pod's `ca.crt` was seen to be current, before this restart or an earlier one. Stored as `ca@MS`. */
  readonly caSeenAt?: number | undefined;
}

/** A running container. */
export interface RunningContainer {
  /** `NAME:ID`. Absent if the pod's status has no ID. */
  readonly id: string | undefined;
  readonly startedAt: string;
}

/** Talos shows this much of a container's ID. */
const ID_LENGTH = 12;

/** The running containers of a pod, with its sidecars and without the init containers that run to completion. */
export function runningContainers({ spec, status }: PodObject): RunningContainer[] {
  const sidecars = (status?.initContainerStatuses ?? []).filter(({ name }) =>
    spec.initContainers?.some((each) => each.name === name && each.restartPolicy === 'Always'),
  );
  return [...(status?.containerStatuses ?? []), ...sidecars].flatMap(({ name, containerID, state }) => {
    const id = containerID && `${name}:${containerID.replace(/^.*:\/\//, '').slice(0, ID_LENGTH)}`;
    return state?.running ? { id, startedAt: state.running.startedAt } : [];
  });
}

/** The running containers, if Talos can stop each by its ID and the kubelet would start it again. */
export function stoppableContainers(pod: PodObject): string[] | undefined {
  const ids = runningContainers(pod).map(({ id }) => id);
  return ids.every((id) => id !== undefined) && runsOnce(pod) === undefined ? ids : undefined;
}

/** The name of a container that the kubelet would not start again. */
export function runsOnce({ spec }: PodObject): string | undefined {
  return spec.containers?.find(({ restartPolicy = 'Always' }) => restartPolicy !== 'Always')?.name;
}

/** The pod's mark. Whoever can edit the pod can write one, so an invalid one is ignored. */
export function stopMarkOf({ metadata }: PodObject): StopMark | undefined {
  const [change, time = '', count, ...rest] = metadata.annotations?.[ANNOTATION]?.split(' ') ?? [];
  const [at, ready] = [Date.parse(time), Number(count)];
  const isValid = (change === 'ca' || change === 'key') && at > 0 && ready >= 0;
  const seen = rest.find((each) => each.startsWith(CA_SEEN));
  const containers = rest.filter((each) => each !== seen);
  const caSeenAt = Number(seen?.slice(CA_SEEN.length));
  return isValid ? { change, at, ready, containers, ...(caSeenAt > 0 && { caSeenAt }) } : undefined;
}

/** The marked containers that are still running. */
export function unstopped(pod: PodObject, { containers }: StopMark): string[] {
  return runningContainers(pod).flatMap(({ id }) => (id !== undefined && containers.includes(id) ? id : []));
}

/**
 * How long the kubelet may take to update a mounted ConfigMap: its sync period plus its cache age. A container that
 * restarts in that time still reads the old file. This margin also covers a node whose clock is up to that far ahead.
 */
export const REWRITTEN_WITHIN_MS = 120_000;

/** Whether the pod's files had this change, which was made at `changedAt`, when the mark was written. */
export function isMarkFor(mark: StopMark | undefined, change: StopMark['change'], changedAt: number): boolean {
  if (mark === undefined) return false;
  if (change === 'key') return mark.change === 'key' && mark.at >= changedAt;
  return (mark.caSeenAt ?? -Infinity) >= changedAt || mark.at >= changedAt + REWRITTEN_WITHIN_MS;
}

/** Whether a pod was restarted in place after this change, and none of the marked containers still runs. */
export function wasRestartedInPlace(pod: PodObject, change: StopMark['change'], changedAt: number): boolean {
  const mark = stopMarkOf(pod);
  return mark !== undefined && isMarkFor(mark, change, changedAt) && unstopped(pod, mark).length === 0;
}

/** Writes the mark on the pod with this UID. */
export async function markStopping(client: KubeClient, pod: PodName, mark: StopMark): Promise<void> {
  const seen = mark.caSeenAt === undefined ? [] : [`${CA_SEEN}${mark.caSeenAt}`];
  const text = [mark.change, new Date(mark.at).toISOString(), mark.ready, ...mark.containers, ...seen].join(' ');
  await annotatePod(client, pod, { [ANNOTATION]: text });
}

/** Changes an annotation of the pod, which makes its kubelet update its volumes at once. */
export async function refreshVolumes(client: KubeClient, pod: PodName, at: number): Promise<void> {
  await annotatePod(client, pod, { [REFRESHED_AT]: new Date(at).toISOString() });
}
