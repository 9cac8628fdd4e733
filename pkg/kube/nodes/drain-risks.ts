import type { PodObject } from '../objects.ts';
import { isFinished } from '../workloads/pods.ts';
import { productOf } from '../workloads/signs.ts';
import { planDrain } from './drain-plan.ts';

/** What draining some nodes would destroy, as their pods show it. Each entry is `namespace/name`. */
export interface PodRisks {
  /** Pods without a controller: nothing recreates them. */
  readonly barePods: readonly string[];
  /** Pods that mount a PersistentVolumeClaim, or serve volumes from the node's disks. */
  readonly storagePods: readonly string[];
  /** Those that serve volumes, each with the product that reports on them. */
  readonly storageDaemons: readonly { readonly pod: string; readonly reportedBy: string | undefined }[];
}

function evictedOf(pods: readonly PodObject[]): PodObject[] {
  const uids = new Set(planDrain(pods).evict.flatMap(({ uid, leaving }) => (leaving ? [] : uid)));
  return pods.filter((pod) => uids.has(pod.metadata.uid) && !isFinished(pod));
}

/** Finds those risks among all the pods of some nodes. */
export function podRisksOf(all: readonly PodObject[]): PodRisks {
  const pods = all.filter((pod) => !isFinished(pod));
  const evicted = evictedOf(pods);
  return {
    barePods: planDrain(evicted)
      .evict.filter(({ unmanaged }) => unmanaged)
      .map(nameOf),
    storagePods: pods.filter(holdsStorage).map(({ metadata }) => nameOf(metadata)),
    storageDaemons: pods.flatMap((pod) => {
      const { servesVolumes, reportedBy } = productOf(pod);
      return servesVolumes ? { pod: nameOf(pod.metadata), reportedBy } : [];
    }),
  };
}

/** Whether the pod serves volumes or mounts a claim. */
export function holdsStorage(pod: PodObject): boolean {
  return productOf(pod).servesVolumes ?? (pod.spec.volumes ?? []).some((volume) => volume.persistentVolumeClaim);
}

function nameOf({ namespace, name }: { readonly namespace?: string; readonly name: string }): string {
  return `${namespace}/${name}`;
}
