import type { PodObject } from '../objects.ts';
import { parseTime } from '../times.ts';
import type { Members } from '../workloads/members.ts';

/** Most operators create a replica again only when its old pod is gone. The others do so within this time. */
const AT_ONCE_MS = 60_000;

/**
 * The names of the terminating pods that still stand for a replica, in a workload whose kind does not give its size.
 * A pod that ended before the rotation began, at `startedAt`, is a leftover. The exception is one that was evicted, as
 * by the drain of an aborted rotation, and after which no pod was created.
 *
 * A leftover after which no pod was created looks the same as a replica that its operator cannot replace. A workload
 * with a majority has an odd size, so one such pod counts if the size would otherwise be even.
 */
export function vacanciesOf({ pods, leaving }: Pick<Members, 'pods' | 'leaving'>, startedAt: number): string[] {
  // A successor may be terminating itself by now.
  const successors = new Set([...pods, ...leaving].toSorted((a, b) => createdAt(a) - createdAt(b)));
  const vacancies: string[] = [];
  for (const old of leaving.toSorted((a, b) => deletedAt(a) - deletedAt(b))) {
    const isEarlier = endedAt(old) < startedAt;
    if (isEarlier && !wasDisrupted(old)) continue;
    const [from, until] = [leftAt(old), isEarlier ? Infinity : deletedAt(old) + AT_ONCE_MS];
    const successor = successors
      .values()
      .find((pod) => pod !== old && createdAt(pod) >= from && createdAt(pod) <= until);
    if (successor) successors.delete(successor);
    else vacancies.push(old.metadata.name);
  }
  const isUnreplaced = (old: PodObject): boolean =>
    !vacancies.includes(old.metadata.name) &&
    ![...pods, ...leaving].some((pod) => pod !== old && createdAt(pod) >= leftAt(old));
  const doubtful = (pods.length + vacancies.length) % 2 === 0 ? leaving.find(isUnreplaced) : undefined;
  return doubtful ? [...vacancies, doubtful.metadata.name] : vacancies;
}

function leftAt(pod: PodObject): number {
  return Math.min(endedAt(pod), deletedAt(pod));
}

function createdAt({ metadata }: PodObject): number {
  return parseTime(metadata.creationTimestamp) ?? 0;
}

/** When the deletion was requested. The timestamp is the end of the grace period. */
function deletedAt({ metadata: { deletionTimestamp, deletionGracePeriodSeconds = 0 } }: PodObject): number {
  return (parseTime(deletionTimestamp) ?? 0) - deletionGracePeriodSeconds * 1_000;
}

/** Infinity for a pod that may still run. */
function endedAt(pod: PodObject): number {
  const { phase, containerStatuses = [] } = pod.status ?? {};
  if (phase !== 'Succeeded' && phase !== 'Failed') return Infinity;
  const ends = containerStatuses.flatMap(({ state }) => parseTime(state?.terminated?.finishedAt) || []);
  return ends.length > 0 ? Math.max(...ends) : deletedAt(pod);
}

/** Kubernetes sets this condition when it evicts or preempts a pod, but not when an operator deletes one. */
function wasDisrupted({ status }: PodObject): boolean {
  return status?.conditions?.some((each) => each.type === 'DisruptionTarget' && each.status === 'True') === true;
}
