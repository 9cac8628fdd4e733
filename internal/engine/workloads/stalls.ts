import { type PodTrouble, type WorkloadObject, type WorkloadPod, wantedPods } from '../../../pkg/kube/index.ts';
import type { EvictionProgress, Subject } from './subject.ts';

/** How long each kind of pod problem must last before it is no longer expected to resolve by itself. */
const LASTING_MS: Readonly<Record<PodTrouble['kind'], number>> = {
  unschedulable: 30_000,
  failing: 120_000,
  terminating: 120_000,
  unready: 300_000,
};

/** The pods that are not expected to become ready. One that cannot be scheduled may only wait for another to exit. */
export function stuckPods(pods: readonly WorkloadPod[], now: number): WorkloadPod[] {
  const lasts = ({ trouble }: WorkloadPod): boolean =>
    trouble !== undefined && now - trouble.since >= LASTING_MS[trouble.kind];
  const isMakingRoom = pods.some((pod) => pod.trouble?.kind === 'terminating' && !lasts(pod));
  return pods.filter((pod) => lasts(pod) && !(isMakingRoom && pod.trouble?.kind === 'unschedulable'));
}

/** The stuck pods with a known cause. The others may only be slow. */
export function failedPods(pods: readonly WorkloadPod[], now: number): WorkloadPod[] {
  return stuckPods(pods, now).filter(({ trouble }) => trouble?.kind !== 'unready');
}

/** One clause that names a pod and its trouble. */
export function troubleText({ name, trouble }: WorkloadPod): string {
  return `its pod ${name} ${trouble?.text}`;
}

/** Why a Deployment's controller cannot create pods, for example because of a quota. */
export function whyNoPods({ status }: WorkloadObject): string | undefined {
  const failure = status?.conditions?.find((each) => each.type === 'ReplicaFailure' && each.status === 'True');
  return failure && `it cannot create a pod: ${failure.message}`;
}

/** Whether a restart that began at `since` has had the time to show that it is stuck. */
export function mayHaveStalled(since: number, now: number): boolean {
  return now - since >= LASTING_MS.unschedulable;
}

/** Why a rollout that is under way cannot finish. */
export function whyStalled(object: WorkloadObject, pods: readonly WorkloadPod[], now: number): string | undefined {
  const [stuck] = failedPods(pods, now);
  if (stuck !== undefined) return troubleText(stuck);
  const isOverdue = object.status?.conditions?.some(({ reason }) => reason === 'ProgressDeadlineExceeded');
  return whyNoPods(object) ?? (isOverdue ? 'its rollout has exceeded its progress deadline' : undefined);
}

/** Whether a stalled restart lacks room or quota. Kubernetes reports both only as text. */
export function shortageOf(
  { name: { kind }, object, now }: Subject,
  pods: readonly WorkloadPod[],
): Pick<EvictionProgress, 'shortage'> {
  const cause = whyStalled(object, pods, now) ?? '';
  const of = cause.includes('exceeded quota') ? 'quota' : /\d (Insufficient|Too many pods)/.test(cause) && 'room';
  if (!of) return {};
  const ready = pods.filter(({ isReady }) => isReady).sort((a, b) => a.createdAt - b.createdAt);
  const old = kind === 'Deployment' && ready.length >= wantedPods(kind, object) && ready[0];
  return { shortage: { of, ready: ready.length, ...(old && { oldPod: old.name }) } };
}
