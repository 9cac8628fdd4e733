import type { PodObject } from '../objects.ts';
import type { KubeClient } from '../transport/client.ts';
import { createTurns } from '../transport/turns.ts';
import { groupPodOwners, type OwnerKind, ownerOf } from './owners.ts';
import { controllerOf } from './pods.ts';

/** A workload and its pods, apart from those that have finished or are terminating. */
export interface Members {
  /** `namespace/Kind/name` */
  readonly owner: string;
  readonly kind: OwnerKind;
  readonly restartable: boolean;
  readonly pods: readonly PodObject[];
  /** The terminating pods of their controller. */
  readonly leaving: readonly PodObject[];
}

/** Reads the workloads of a namespace. */
export type MemberReader = (namespace: string) => Promise<readonly Members[]>;

const NAMESPACES_AT_ONCE = 8;

/** Creates a reader for one observation. It lists each namespace once. */
export function createMemberReader(client: KubeClient): MemberReader {
  const turns = createTurns(NAMESPACES_AT_ONCE);
  const lists = new Map<string, Promise<Members[]>>();
  return (namespace) => {
    const list =
      lists.get(namespace) ?? turns.take().then((release) => listMembers(client, namespace).finally(release));
    lists.set(namespace, list);
    return list;
  };
}

async function listMembers(client: KubeClient, namespace: string): Promise<Members[]> {
  const byName = new Map<string, PodObject>();
  const groups = await groupPodOwners(client, { namespace }, (pod) => {
    byName.set(pod.metadata.name, pod);
    return true;
  });
  const deleted = [...byName.values()].filter(({ metadata }) => metadata.deletionTimestamp !== undefined);
  const leaving = Map.groupBy(deleted, (pod) => controllerOf(pod)?.uid);
  return groups.map(({ owner: kind, name, restartable, pods, traits: [first] }) => ({
    owner: `${namespace}/${kind}/${name}`,
    kind,
    restartable,
    pods: pods.flatMap((pod) => byName.get(pod) ?? []),
    leaving: (first?.controller && leaving.get(first.controller.uid)) ?? [],
  }));
}

/** The workload of a pod that is no longer among its members, because it has finished or is terminating. */
export function formerOwner(pod: PodObject, workloads: readonly Members[]): string {
  const controller = controllerOf(pod);
  const { owner, name } = ownerOf({ name: pod.metadata.name, owner: controller }, new Map());
  // A ReplicaSet replaces a pod at once, and the new pod shows their Deployment.
  const isSibling = (each: PodObject): boolean => owner === 'ReplicaSet' && controllerOf(each)?.uid === controller?.uid;
  return workloads.find(({ pods }) => pods.some(isSibling))?.owner ?? `${pod.metadata.namespace}/${owner}/${name}`;
}

/** Whether a controller replaces these pods. None does for a bare pod, a Job, or the helper of another pod. */
export function isReplaced({ kind, pods }: Members): boolean {
  return kind !== 'Pod' && kind !== 'Job' && !pods.some((pod) => controllerOf(pod)?.kind === 'Pod');
}

/** Whether a controller keeps these pods running. It does not for those that run to completion. */
export function isKeptRunning(group: Members): boolean {
  return isReplaced(group) && group.pods.some(({ spec }) => (spec.restartPolicy ?? 'Always') === 'Always');
}

/** Whether a workload may need a majority: it is a StatefulSet, or belongs to an operator. */
export function isStateful({ kind }: Pick<Members, 'kind'>): boolean {
  return kind === 'StatefulSet' || kind === 'Other';
}
