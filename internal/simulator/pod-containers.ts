// The containers of workloads' pods, as the container runtime and Talos see them.
import { hash } from 'node:crypto';
import type { ContainerStatus } from '../../pkg/talos/index.ts';
import type { SimMachine } from './machine.ts';
import { Refusal } from './talos-answers.ts';
import type { SimPod } from './workloads.ts';
import type { World } from './world.ts';

/** One container of a pod, over all its starts. */
export interface PodContainer {
  readonly pod: { readonly namespace: string; readonly name: string; readonly uid: string };
  readonly name: string;
  /** What sets its IDs apart from those of the pod's other containers. */
  readonly index: number;
  readonly restarts: number;
  readonly isRunning: boolean;
}

/** The runtime's ID for one start of a container. */
export function runtimeIdOf(uid: string, index: number, restarts: number): string {
  return hash('sha256', `${uid}/${index}/${restarts}`);
}

/** The runtime keeps the container that the latest has replaced. */
function startsOf({ pod, index, restarts, isRunning }: PodContainer): { id: string; isRunning: boolean }[] {
  const latest = { id: runtimeIdOf(pod.uid, index, restarts), isRunning };
  return restarts > 0 ? [{ id: runtimeIdOf(pod.uid, index, restarts - 1), isRunning: false }, latest] : [latest];
}

/** What Talos lists for these containers, after the sandbox of each pod. */
export function containerStatusesOf(containers: readonly PodContainer[]): ContainerStatus[] {
  return containers.flatMap((container): ContainerStatus[] => {
    const { pod, name, index } = container;
    const podId = `${pod.namespace}/${pod.name}`;
    const sandbox = { id: podId, podId, name: pod.name, image: 'pause', pid: 0, sandbox: true, podUid: pod.uid };
    const starts = startsOf(container).map(({ id, isRunning }) => ({
      ...{ id: `${podId}:${name}:${id.slice(0, 12)}`, podId, name, image: name, pid: 0, sandbox: false },
      status: isRunning ? 'CONTAINER_RUNNING' : 'CONTAINER_EXITED',
    }));
    return index === 0 ? [{ ...sandbox, status: 'SANDBOX_READY' }, ...starts] : starts;
  });
}

/**
 * The container that Talos's Restart stops, for `NAMESPACE/POD:NAME` with or without `:ID`. Any part of an ID will do.
 * Without one, Talos takes the first that the runtime lists, in no fixed order, and here that is the one that has
 * exited. Stopping that one succeeds, and this returns `undefined`. Errors: {@link Refusal} if nothing matches.
 */
export function containerToStop<T extends PodContainer>(containers: readonly T[], display: string): T | undefined {
  const [podId, name, part = ''] = display.split(':');
  const container = containers.find((each) => `${each.pod.namespace}/${each.pod.name}` === podId && each.name === name);
  const start = container && startsOf(container).find(({ id }) => id.includes(part));
  if (start === undefined) throw new Refusal('refused', `container "${display}" not found`);
  return start.isRunning ? container : undefined;
}

/** The containers of the simulator's own pods on a node. Only a pod with an emptyDir has one. */
export function workloadContainers(world: World, { name }: SimMachine): (PodContainer & { readonly pod: SimPod })[] {
  return world.kubernetes.workloads.pods
    .filter(({ node, emptyDirs }) => emptyDirs !== undefined && node === name)
    .map((pod) => ({ pod, name: pod.app, index: 0, restarts: pod.restart?.count ?? 0, isRunning: true }));
}

/** Stops one of those containers. The kubelet starts another at once, in the same pod. Errors: {@link Refusal}. */
export function stopWorkloadContainer(world: World, machine: SimMachine, display: string): void {
  const { pod } = containerToStop(workloadContainers(world, machine), display) ?? {};
  if (pod === undefined) return;
  pod.restart = { count: (pod.restart?.count ?? 0) + 1, at: world.clock.now() };
  world.trace(`${pod.name} restarted in place`);
}
