import type { PodObject } from '../objects.ts';
import { parseTime } from '../times.ts';
import { findsNoNode, readySince, troubleOf } from './pod-trouble.ts';
import { isFinished } from './pods.ts';

/** A pod that is still not ready this long after its creation no longer counts as starting. */
const LONGEST_START_MS = 300_000;

/** The start of a pod that shows nothing about its own. */
const USUAL_START_MS = 10_000;

/** `down`: not ready, and not starting. */
export type PodState = 'ready' | 'starting' | 'down' | 'terminating';

/** When a pod got its node, or else when it was created. */
export function placedAt({ metadata, status }: PodObject): number {
  const placed = status?.conditions?.find((each) => each.type === 'PodScheduled' && each.status === 'True');
  return parseTime(placed?.lastTransitionTime) ?? parseTime(metadata.creationTimestamp) ?? 0;
}

/** The state of a pod at the time `now`. Its start counts from `since`, or else from its creation. */
export function stateOf(pod: PodObject, now: number, since?: number): PodState {
  const kind = troubleOf(pod)?.kind ?? 'ready';
  if (kind === 'ready' || kind === 'terminating') return kind;
  const isNew = now - (since ?? parseTime(pod.metadata.creationTimestamp) ?? 0) < LONGEST_START_MS;
  return kind !== 'failing' && !findsNoNode(pod) && isNew && !isFinished(pod) ? 'starting' : 'down';
}

/** How long a pod took to become ready. Any later lapse overwrites that time, and leaves only its probes to go by. */
export function startMsOf(pod: PodObject): number {
  const { metadata, spec, status } = pod;
  const readyAt = readySince(pod) ?? Infinity;
  const begun = [
    metadata.creationTimestamp,
    ...(status?.containerStatuses ?? []).map((each) => each.state?.running?.startedAt),
  ];
  const seen = begun.map((time) => readyAt - (parseTime(time) ?? 0)).find((ms) => ms >= 0 && ms < LONGEST_START_MS);
  const probes = (spec.containers ?? []).flatMap(({ readinessProbe, startupProbe }) => [readinessProbe, startupProbe]);
  return seen ?? Math.max(USUAL_START_MS, ...probes.map((probe) => (probe?.initialDelaySeconds ?? 0) * 1_000));
}
