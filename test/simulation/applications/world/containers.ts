// The containers of the applications' pods, as the container runtime and Talos see them.
import { hash } from 'node:crypto';
import type { SimMachine } from '../../../../internal/simulator/index.ts';
import { Refusal } from '../../../../internal/simulator/talos-answers.ts';
import type { ContainerStatus } from '../../../../pkg/talos/index.ts';
import type { PodContainers } from '../../ports/pod-containers.ts';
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

/** The runtime's ID for one of a container's starts, by default the latest. */
export function containerIdOf(pod: Pod, container: number, restarts = restartCountOf(pod, container)): string {
  return hash('sha256', `${pod.uid}/${container}/${restarts}`);
}

export function startOf(pod: Pod, container: number): number {
  const together = (pod.run?.startedAt ?? pod.startedAt) + container * SIDECAR_MS;
  return Math.max(together, ...stopsOf(pod, container).map(({ restartedAt = 0 }) => restartedAt));
}

function isRunning(pod: Pod, container: number): boolean {
  const stop = lastStopOf(pod, container);
  return pod.run.restartsAt === undefined && (stop === undefined || stop.restartedAt !== undefined);
}

/** A pod's containers. The runtime keeps the one that each has replaced. */
function listed(pod: Pod): { readonly container: number; readonly status: ContainerStatus }[] {
  const podId = `${NAMESPACE}/${pod.name}`;
  return pod.app.spec.containers.flatMap((_, container) => {
    const [name, latest] = [`c${container}`, restartCountOf(pod, container)];
    return (latest > 0 ? [latest - 1, latest] : [latest]).map((restarts) => {
      const id = `${podId}:${name}:${containerIdOf(pod, container, restarts).slice(0, 12)}`;
      const status = restarts === latest && isRunning(pod, container) ? 'CONTAINER_RUNNING' : 'CONTAINER_EXITED';
      return { container, status: { id, podId, name, image: name, pid: 0, status, sandbox: false } };
    });
  });
}

function sandboxOf({ name, uid }: Pod): ContainerStatus {
  const id = `${NAMESPACE}/${name}`;
  return { id, podId: id, name, image: 'pause', pid: 0, status: 'SANDBOX_READY', sandbox: true, podUid: uid };
}

export function createPodContainers(site: Site): PodContainers {
  const podsOn = ({ name, boot }: SimMachine): Pod[] =>
    site.apps.flatMap(({ pods }) => pods).filter(({ node, run }) => node === name && run?.boot === boot);
  return {
    list: (machine) => podsOn(machine).flatMap((pod) => [sandboxOf(pod), ...listed(pod).map(({ status }) => status)]),
    stop(machine, id) {
      for (const pod of podsOn(machine)) {
        const found = listed(pod).find(({ status }) => status.id === id);
        if (found?.status.status === 'CONTAINER_RUNNING') stopContainer(site, pod, found.container, 'restart in place');
        if (found) return;
      }
      throw new Refusal('refused', `container "${id}" not found`);
    },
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
