// What the owner does to applications, as with kubectl.
import { SKIP_RESTART_ANNOTATION } from '../../../api/v1alpha1/index.ts';
import { toTime } from '../../../pkg/kube/index.ts';
import { stopsIn } from './printed.ts';
import { restartThroughTalos } from './world/containers.ts';
import { deletePod } from './world/kubelet.ts';
import {
  type App,
  isOrdered,
  isOut,
  isSick,
  livePods,
  type Pod,
  SAFE_TO_EVICT,
  type Site,
  servingCount,
} from './world/model.ts';

export function pass({ world: { clock } }: Site, seconds: number): Promise<void> {
  return clock.run(clock.sleep(seconds * 1_000));
}

/** Removes whatever keeps an application's pods unready, which may be a fault of the application that it needs. */
export function heal(site: Site, app: App): void {
  if (app.needed && isOut(app.needed)) heal(site, app.needed);
  site.tell(`the owner fixes ${app.spec.name}`);
  app.breaks = () => false;
  const crashing = livePods(app).filter(({ isBroken }) => isBroken && app.spec.past === 'crash-loop');
  for (const pod of app.pods) pod.isBroken = false;
  for (const pod of [...crashing, ...livePods(app).filter(isSick)]) deletePod(site, pod, 'owner');
}

export function makeRoom({ room, tell }: Site): void {
  tell('the owner lifts any quota, and doubles the memory of the nodes');
  room.quota = undefined;
  room.nodeMemory *= 2;
}

/** Waits for as long as an application's missing pods need to start. */
export async function awaitStart(site: Site, app: App): Promise<void> {
  if (app.needed && servingCount(app.needed) === 0) await awaitStart(site, app.needed);
  const turns = isOrdered(app.spec) ? Math.max(1, app.replicas - servingCount(app)) : 1;
  await pass(site, turns * (app.spec.startSeconds + 10));
}

export function rolloutRestart({ world, tell }: Site, app: App): void {
  tell(`the owner restarts ${app.spec.name}`);
  app.revisions.push({ annotations: { 'kubectl.kubernetes.io/restartedAt': toTime(world.clock.now()) }, size: 0 });
}

/** Gives a workload the skip annotation. Ichor does not read a custom resource, so that one's pods get it. */
export function annotate({ tell }: Site, app: App, value = 'true'): void {
  tell(`the owner annotates ${app.spec.name} with ${value}`);
  for (const each of app.spec.kind === 'Database' ? app.pods : [app])
    each.annotations = { ...each.annotations, [SKIP_RESTART_ANNOTATION]: value };
}

/** Gives up what these pods keep in their emptyDirs. */
export function giveUp({ tell }: Site, pods: readonly Pod[]): void {
  tell(`the owner gives up the data of ${pods.map(({ name }) => name).join(', ')}`);
  for (const pod of pods) pod.annotations = { ...pod.annotations, [SAFE_TO_EVICT]: 'true' };
}

/** After the printed 90 s, makes the running programs read `ca.crt` again, as Vault's plugin reload does. */
export async function reload(site: Site, app: App): Promise<void> {
  await pass(site, 90);
  site.tell(`the owner reloads ${app.spec.name}`);
  for (const { run } of livePods(app)) for (const { ca } of run?.clients ?? []) ca.value = run.files.ca;
}

/** Runs a step's calls of `talosctl restart` as printed, once its four minutes have passed, and awaits each pod. */
export async function restartContainers(site: Site, app: App, step: string): Promise<void> {
  await pass(site, 240);
  for (const stops of Map.groupBy(stopsIn(step), ({ id }) => id.split(':')[0]).values()) {
    for (const { address, id } of stops)
      restartThroughTalos(site, site.world.at(address) ?? site.world.find(address), id, 'owner');
    await pass(site, app.spec.startSeconds + 10);
  }
}

/** Deletes the pods one at a time, and stops if one does not return. Calls `between` while a pod is missing. */
export async function replacePods(site: Site, app: App, between?: () => Promise<unknown>): Promise<void> {
  for (const [index, pod] of livePods(app).entries()) {
    const ready = servingCount(app);
    deletePod(site, pod, 'owner');
    await pass(site, 2);
    if (index === 0) await between?.();
    await pass(site, app.spec.startSeconds + 10);
    if (servingCount(app) < ready) return;
  }
}
