import type { DrainedPod } from '../../rotation/drain/model.ts';
import { costOf } from '../../rotation/drain/replicas.ts';
import { type Note, notes } from '../../rotation/notes.ts';
import { workloadNames } from '../../rotation/workloads/names.ts';

/** Names the workloads of pods that may fit on no other node, and what that would cost those with several replicas. */
export function roomWarning(pods: readonly DrainedPod[]): Note[] {
  const names = (some: readonly DrainedPod[]): string => workloadNames(some.map(({ owner }) => owner));
  const { outage, majority } = Object.groupBy(
    pods.filter(({ replicas }) => replicas?.size !== 1),
    (pod) => {
      const cost = costOf(pod, true, pods.filter(({ node, owner }) => node === pod.node && owner === pod.owner).length);
      return cost === 'degraded' ? 'majority' : (cost ?? 'none');
    },
  );
  const sentences = [
    `Other nodes may have no room for pods of ${names(pods)}. They then stay down until their node returns, or displace other pods.`,
    outage && `That would stop every replica of ${names(outage)}.`,
    majority && `It would take the majority from ${names(majority)}.`,
  ];
  return notes('risk', pods.length > 0 && sentences.filter(Boolean).join(' '));
}
