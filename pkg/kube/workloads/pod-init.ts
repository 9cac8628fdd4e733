import type { Container, ContainerStatus, PodObject } from '../objects.ts';
import { parseTime } from '../times.ts';

// Init containers run again after a power cut, in a pod that keeps its volumes. A restart of its containers reruns none.

/** The init containers that run to completion, which a sidecar does not. */
export function initContainersOf({ spec }: PodObject): Container[] {
  return (spec.initContainers ?? []).filter(({ restartPolicy }) => restartPolicy !== 'Always');
}

/** When they last finished, by the node's clock. `undefined` if there are none, or one has not finished. */
export function initialisedAt(pod: PodObject): number | undefined {
  const ends = statusesOf(pod).map((status) => parseTime(status?.state?.terminated?.finishedAt) ?? Infinity);
  const last = Math.max(...ends);
  return Number.isFinite(last) ? last : undefined;
}

/** When they first finished. `undefined` unless the status shows that they have not run again since. */
export function firstInitialisedAt(pod: PodObject): number | undefined {
  // One that fails is tried again before any other container has run.
  const isFirstRun = statusesOf(pod).every(
    (status) => !status?.restartCount || (Boolean(status.lastState?.terminated?.exitCode) && !hasRunBefore(pod)),
  );
  const lastAt = initialisedAt(pod);
  // The kubelet can lose its counts, but this condition may still have the first time.
  const condition = pod.status?.conditions?.find(({ type }) => type === 'Initialized');
  return isFirstRun && lastAt ? Math.min(lastAt, parseTime(condition?.lastTransitionTime) ?? lastAt) : undefined;
}

/** Whether a run of one of its ordinary containers has ended. */
export function hasRunBefore({ status }: PodObject): boolean {
  return (status?.containerStatuses ?? []).some(
    ({ restartCount, state, lastState }) => restartCount || state?.terminated || lastState?.terminated,
  );
}

function statusesOf(pod: PodObject): (ContainerStatus | undefined)[] {
  return initContainersOf(pod).map(({ name }) => pod.status?.initContainerStatuses?.find((each) => each.name === name));
}
