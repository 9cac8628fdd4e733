import type { PodObject } from '../objects.ts';
import { parseTime } from '../times.ts';
import { isFinished } from './pods.ts';

/** Kubernetes's default grace period. */
const GRACE_SECONDS = 30;

/** A pod counts as stopped this long after its grace period, as with `kubectl drain --skip-wait-for-delete-timeout`. */
const PAST_GRACE_MS = 60_000;

/** How a pod stops. */
export interface PodStop {
  readonly graceMs: number;
  /** How long ago it was deleted, if it was. */
  readonly stoppingMs?: number;
  /** It has finished, or has outlasted its grace period, for example because of a finalizer or a hung unmount. */
  readonly hasStopped?: boolean;
}

/** How far a pod is in stopping at the time `now`, by the cluster's clock. */
export function stopOf(pod: PodObject, now: number): PodStop {
  const { metadata, spec } = pod;
  const graceMs = (metadata.deletionGracePeriodSeconds ?? spec.terminationGracePeriodSeconds ?? GRACE_SECONDS) * 1_000;
  // The deletion timestamp is the end of the grace period.
  const end = parseTime(metadata.deletionTimestamp);
  if (end === undefined) return { graceMs, hasStopped: isFinished(pod) };
  return { graceMs, stoppingMs: now - end + graceMs, hasStopped: isFinished(pod) || now - end >= PAST_GRACE_MS };
}
