import type { TalosOperation, WorkloadRecord } from '../../../api/v1alpha1/index.ts';
import { START_MARGIN_MS } from '../workloads/model.ts';
import { isSkippedBy } from '../workloads/names.ts';
import { hasFailed, RECOVERY_MS, type Shortfall, type WorkloadState } from './outcome.ts';
import { endOf } from './switches.ts';

/** How ready a pod is. Times are in ms since the epoch. */
export interface PodHealth {
  readonly name: string;
  readonly createdAt: number;
  /** The most restarts of any of its containers. */
  readonly restarts: number;
  /** Whether Kubernetes calls it ready, although it may only be between two crashes. */
  readonly isUnstable: boolean;
  /** Whether it has been running since before a secret was replaced. */
  readonly isOld: boolean;
  readonly isNodeDown: boolean;
  /** How long it took to become ready. */
  readonly startMs?: number | undefined;
  /** Since when it has been running without becoming ready. */
  readonly idleSince?: number | undefined;
  readonly readySince?: number | undefined;
  /** Why it is not ready, worded to follow "the pod". */
  readonly trouble: { readonly kind: string; readonly since: number; readonly text: string } | undefined;
}

interface Assessment {
  readonly operation: TalosOperation;
  readonly now: number;
}

/** The kubelet restarts a crashing container this often, until its back-off has grown to this pause. */
const BACKOFF = { restarts: 7, pauseMs: 300_000 };

/** How many ready pods a workload had before. 0 only if it is known to have had none, and has had none since. */
export function countBefore(
  assessment: Assessment,
  record: WorkloadRecord | undefined,
  pods: readonly PodHealth[],
): number | undefined {
  const operationAt = Date.parse(assessment.operation.metadata.creationTimestamp);
  const wasDown = pods.every(({ trouble }) => trouble !== undefined && trouble.since < operationAt);
  return record?.readyBefore || inferredCount(assessment, record, pods) || (wasDown ? 0 : record?.readyBefore);
}

/** How many ready pods a workload had at least, if Ichor stopped none and so has no count. */
function inferredCount(assessment: Assessment, record: WorkloadRecord | undefined, pods: readonly PodHealth[]): number {
  const ready = pods.filter(({ trouble }) => trouble === undefined);
  // A restart without a count found no ready pod.
  if (ready.length === 0 && record?.action === 'Restarted') return 0;
  const lapsed = pods.filter((pod) => hasLapsed(assessment, pod) && !pod.isNodeDown);
  if (ready.length === 0) return lapsed.length;
  if (!pods.some(({ isOld }) => isOld)) return 0;
  // A pod that became ready later may be a standby that took over. The others were ready beside those that have lapsed.
  const operationAt = Date.parse(assessment.operation.metadata.creationTimestamp);
  const steady = ready.filter(({ readySince = Infinity }) => readySince < operationAt);
  return Math.max(ready.length, steady.length + lapsed.filter(({ idleSince }) => idleSince === undefined).length);
}

/** Why a workload cannot count as working. `outage` is set if it has fewer ready pods than its record. */
export function shortfallOf(
  assessment: Assessment,
  record: WorkloadRecord,
  pods: readonly PodHealth[],
  outage: { readonly state: string; readonly text: string } | undefined,
): Shortfall | undefined {
  const { spec, metadata } = assessment.operation;
  const unready = pods.filter(({ trouble }) => trouble !== undefined);
  const isOfOldPods = unready.length > 0 && unready.every(({ isOld }) => isOld);
  if (outage !== undefined) {
    const startedAt = Math.max(...unready.map(({ createdAt }) => createdAt));
    const wasBack = !spec.rotation?.compromised && !isSkippedBy(spec.skipWorkloads, record.owner);
    const mayPass =
      outage.state === 'starting' && (wasBack || unready.some(({ trouble }) => trouble?.kind === 'unready'));
    return {
      text: outage.text,
      isCertain: unready.length === 0 || !unready.every(({ isUnstable }) => isUnstable),
      isOfOldPods,
      mayPass,
      startedAt,
    };
  }
  // An inferred count may be too low. But only one pod may be meant to be ready, so this raises no alarm.
  const suspect = unready.find((pod) =>
    !record.readyBefore
      ? unready.length === pods.length || (pod.trouble?.since ?? 0) >= Date.parse(metadata.creationTimestamp)
      : record.action === 'Left' && hasLapsed(assessment, pod) && !hasFailed(record),
  );
  if (suspect === undefined) return undefined;
  const text = `its pod ${suspect.name} ${suspect.trouble?.text}`;
  return { text, isCertain: false, isOfOldPods, mayPass: suspect.isUnstable };
}

/**
 * A workload is counted when Ichor first stops one of its pods, and may have lost another by then, as to a preemption.
 * So it does not work while a pod from the time of the operation has yet to start. One that has run for longer than its
 * ready replicas needed is taken for a standby. The lost pod may have been unready too, so this raises no alarm.
 */
export function doubtOf({ operation, now }: Assessment, pods: readonly PodHealth[]): WorkloadState['doubt'] {
  const startedAt = Date.parse(operation.metadata.creationTimestamp);
  const startMs = Math.max(0, ...pods.flatMap((pod) => (pod.trouble ? [] : (pod.startMs ?? []))));
  const leftMs = ({ idleSince = now }: PodHealth): number => idleSince + startMs + START_MARGIN_MS - now;
  const pod = pods.find(
    (each) => each.trouble && each.createdAt >= startedAt && each.createdAt <= endOf(operation) && leftMs(each) > 0,
  );
  if (pod === undefined) return undefined;
  const waitMs = pod.trouble?.kind === 'unready' ? Math.min(leftMs(pod), endOf(operation) + RECOVERY_MS - now) : 0;
  return { reason: `its pod ${pod.name} ${pod.trouble?.text}`, ...(waitMs > 0 && { waitMs }) };
}

/** How much longer a repair may be under way. Its next step can still take the workload down. */
export function repairMsOf(record: WorkloadRecord, pods: readonly PodHealth[], now: number): number {
  if (!hasFailed(record) && !(record.isPending && record.isUnready)) return 0;
  return pods.reduce((most, { trouble, createdAt }) => Math.max(most, trouble ? createdAt + RECOVERY_MS - now : 0), 0);
}

/** Whether a pod has stopped being ready since the operation, or its switch, began. */
function hasLapsed({ operation, now }: Assessment, { createdAt, trouble, restarts, isUnstable }: PodHealth): boolean {
  const { metadata, status } = operation;
  if (trouble === undefined || isUnstable) return false;
  // Each crash renews the time of the trouble. Only their number shows that the loop is older.
  const isOlderLoop = (time: number): boolean =>
    trouble.kind === 'failing' && restarts > BACKOFF.restarts + (now - time) / BACKOFF.pauseMs;
  return [metadata.creationTimestamp, status.caRotation.workloadCheck?.issuingAt ?? '']
    .map(Date.parse)
    .some((time) => createdAt < time && time <= trouble.since && !isOlderLoop(time));
}
