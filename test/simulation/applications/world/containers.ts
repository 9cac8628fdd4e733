// The containers of the applications' pods, as the container runtime and Talos see them.
import { type SimMachine, volumesOn } from '../../../../internal/simulator/index.ts';
import {
  containerStatusesOf,
  containerToStop,
  type PodContainer,
  runtimeIdOf,
} from '../../../../internal/simulator/pod-containers.ts';
import type { PodContainers } from '../../ports/pod-containers.ts';
import { findVolumes } from './empty-dirs.ts';
import { NAMESPACE, type Pod, type Run, type Site, type Stop, type StopCause } from './model.ts';
import { disconnect, SIDECAR_MS, startClients } from './programs.ts';

/** How long the kubelet needs to notice that a container has exited. Until then the pod's status is unchanged. */
const NOTICE_MS = 2_000;

/** The kubelet restarts a container at once, unless it has done so within this time. */
const FORGET_MS = 600_000;

/** The longest pause before the kubelet starts a container again. */
export const BACK_OFF_MS = 300_000;

export const backOffMs = (restarts: number): number => Math.min(10_000 * 2 ** restarts, BACK_OFF_MS);

const stopsOf = ({ stops }: Pod, container: number): Stop[] => stops.filter((each) => each.container === container);

export const lastStopOf = (pod: Pod, container: number): Stop | undefined => stopsOf(pod, container).at(-1);

export function restartCountOf(pod: Pod, container: number): number {
  return pod.restarts + stopsOf(pod, container).filter(({ restartedAt }) => restartedAt !== undefined).length;
}

/** The runtime's ID for a container's latest start. */
export function containerIdOf(pod: Pod, container: number): string {
  return runtimeIdOf(pod.uid, container, restartCountOf(pod, container));
}

export function startOf(pod: Pod, container: number): number {
  const together = (pod.run?.startedAt ?? pod.startedAt) + container * SIDECAR_MS;
  return Math.max(together, ...stopsOf(pod, container).map(({ restartedAt = 0 }) => restartedAt));
}

function isRunning(pod: Pod, container: number): boolean {
  const stop = lastStopOf(pod, container);
  return pod.run.restartsAt === undefined && (stop === undefined || stop.restartedAt !== undefined);
}

function containersOn({ apps }: Site, { name, boot }: SimMachine): (PodContainer & { readonly of: Pod })[] {
  const pods = apps.flatMap((app) => app.pods).filter(({ node, run }) => node === name && run?.boot === boot);
  return pods.flatMap((pod) =>
    pod.app.spec.containers.map((_, index) => ({
      ...{ of: pod, pod: { namespace: NAMESPACE, name: pod.name, uid: pod.uid }, name: `c${index}`, index },
      ...{ restarts: restartCountOf(pod, index), isRunning: isRunning(pod, index) },
    })),
  );
}

/** Talos's Restart call, for a container such as `apps/alder-0:c0:ID`. */
export function restartThroughTalos(site: Site, machine: SimMachine, id: string, cause: StopCause): void {
  const found = containerToStop(containersOn(site, machine), id);
  if (found) stopContainer(site, found.of, found.index, cause);
}

export function createPodContainers(site: Site): PodContainers {
  return {
    list: (machine) => containerStatusesOf(containersOn(site, machine)),
    stop: (machine, id) => restartThroughTalos(site, machine, id, 'restart in place'),
    volumes: (machine) => (uid) => volumesOn(site.world, machine)(uid) ?? findVolumes(site, machine, uid),
  };
}

/** Ends a running container, and leaves its pod. */
export function stopContainer(site: Site, pod: Pod, container: number, cause: StopCause): void {
  const { run, app } = pod;
  const at = site.world.clock.now();
  site.tell(`container ${container} of ${pod.name} on ${pod.node} stops: ${cause}`);
  site.onStop?.(pod, cause);
  const recent = stopsOf(pod, container).filter((each) => at - each.at < FORGET_MS).length;
  const dueAt = at + NOTICE_MS + 1_000 + (recent && backOffMs(recent - 1));
  pod.stops.push({ container, startedAt: startOf(pod, container), at, dueAt });
  for (const client of run.clients.filter((each) => each.container === container)) disconnect(client);
  run.clients = run.clients.filter((each) => each.container !== container);
  if (app.leader === pod) app.leader = undefined;
}

/** Runs one second of the kubelet's care for stopped containers. A new one reads the pod's files as they are now. */
export function restartStopped(site: Site, pod: Pod, run: Run): void {
  const now = site.world.clock.now();
  for (const each of pod.stops.filter(({ restartedAt }) => restartedAt === undefined)) {
    if (now - each.at < NOTICE_MS) continue;
    each.isNoticed = true;
    run.isWarm = false;
    if (now < each.dueAt) continue;
    each.restartedAt = now;
    const started = startClients(site, pod.app, run.files, now).filter(({ container }) => container === each.container);
    run.clients = [...run.clients.filter(({ container }) => container !== each.container), ...started];
  }
}
