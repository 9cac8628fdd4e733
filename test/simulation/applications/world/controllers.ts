import { deletePod } from './kubelet.ts';
import { type App, isOrdered, livePods, nodesFor, type Pod, readyCount, type Site } from './model.ts';
import { quotaRefusal } from './room.ts';
import { isNodeReady, schedule } from './scheduler.ts';

/** One pass of the application's controller, and of the scheduler. */
export function control(site: Site, app: App, now: number): void {
  if (app.isDeleted) return;
  for (const pod of app.pods) if (now >= pod.movesAt) deletePod(site, pod, 'eviction');
  const { overQuota } = app;
  app.overQuota = undefined;
  if (app.spec.kind === 'Deployment') controlDeployment(site, app, now);
  else if (app.spec.kind !== 'Pod') controlSlots(site, app, now);
  else while (app.created < app.replicas) create(app, 0, now, `${app.created}`);
  // A condition keeps its first message for as long as it holds.
  app.overQuota &&= overQuota ?? app.overQuota;
  for (const pod of livePods(app)) if (pod.node === undefined) schedule(site, pod);
}

/** Adds a pending pod, unless the quota refuses it. */
function request(site: Site, app: App, revision: number, now: number, slot?: string): void {
  const refusal = quotaRefusal(site, app);
  const name = `${app.spec.name}-r${revision}-p${app.created + 1}`;
  if (refusal === undefined) create(app, revision, now, slot);
  else app.overQuota = { revision, message: `pods "${name}" is forbidden: ${refusal}`, since: now };
}

/** Adds a pending pod. */
export function create(app: App, revision: number, now: number, slot?: string): void {
  const { name, kind } = app.spec;
  app.created += 1;
  const suffix = { Deployment: `r${revision}-p${app.created}`, DaemonSet: `p${app.created}` }[kind] ?? slot;
  app.pods.push({
    app,
    name: `${name}-${suffix}`,
    uid: `pod-${name}-${app.created}`,
    slot,
    revision,
    createdAt: now,
    annotations: app.revisions[revision].annotations,
    nominated: app.spec.startsOn?.[app.created - 1],
    restarts: 0,
    stops: [],
    isReady: false,
    readyChangedAt: now,
    isBroken: app.breaks(slot),
  });
}

/**
 * A slot gets its next pod only when the last one is gone, and a pod that has ended is deleted first. An ordered
 * StatefulSet does nothing beyond its first slot without a ready pod, and a DaemonSet waits until the node is ready.
 */
function controlSlots(site: Site, app: App, now: number): void {
  const { spec, replicas } = app;
  const revision = app.revisions.length - 1;
  const slots =
    spec.kind === 'DaemonSet' ? nodesFor(site.world, spec) : Array.from({ length: replicas }, (_, index) => `${index}`);
  app.replicas = slots.length;
  const podIn = (slot: string): Pod | undefined => app.pods.find((pod) => pod.slot === slot);
  for (const slot of slots) {
    const finished = app.finished.find((pod) => pod.slot === slot);
    if (finished) deletePod(site, finished, 'deletion');
    else if (!podIn(slot) && (spec.kind !== 'DaemonSet' || isNodeReady(site, slot)))
      request(site, app, revision, now, slot);
    if (isOrdered(spec) && !podIn(slot)?.isReady) return;
  }
  const next = spec.strategy === 'OnDelete' ? undefined : nextToUpdate(app, slots.map(podIn));
  if (next !== undefined) deletePod(site, next, 'rollout');
}

/** A StatefulSet updates from its last slot down, and waits only for those slots. The others wait until all are ready. */
function nextToUpdate(app: App, pods: readonly (Pod | undefined)[]): Pod | undefined {
  const isOld = (pod?: Pod): boolean => livePods(app).includes(pod) && pod.revision !== app.revisions.length - 1;
  if (app.spec.kind === 'StatefulSet') {
    const next = pods.findLast((pod) => isOld(pod) || !pod?.isReady);
    return isOld(next) ? next : undefined;
  }
  if (readyCount(app) === app.replicas) return pods.findLast(isOld);
  return app.spec.kind === 'DaemonSet' ? pods.find((pod) => isOld(pod) && !pod.isReady) : undefined;
}

function controlDeployment(site: Site, app: App, now: number): void {
  if (app.spec.strategy === 'Recreate') recreate(app);
  else roll(app);
  for (const [revision, { size }] of app.revisions.entries()) {
    const pods = livePods(app).filter((pod) => pod.revision === revision);
    for (let count = pods.length; count < size; count += 1) request(site, app, revision, now);
    pods.sort((a, b) => Number(b.isReady) - Number(a.isReady));
    for (const pod of pods.slice(size)) deletePod(site, pod, 'rollout');
  }
}

function recreate({ revisions, pods, replicas }: App): void {
  const latest = revisions.length - 1;
  for (const set of revisions) set.size = 0;
  if (pods.every(({ revision }) => revision === latest)) revisions[latest].size = replicas;
}

/** Sizes the ReplicaSets as the default strategy does: a surge of 25% rounded up, and 25% unavailable rounded down. */
function roll(app: App): void {
  const { revisions, replicas, pods } = app;
  const readyIn = (revision: number): number => pods.filter((pod) => pod.revision === revision && pod.isReady).length;
  const total = (): number => revisions.reduce((sum, { size }) => sum + size, 0);
  const latest = revisions[revisions.length - 1];
  latest.size = Math.min(replicas, latest.size + Math.max(0, Math.ceil(replicas * 1.25) - total()));
  const least = replicas - Math.floor(replicas / 4);
  let room = total() - least - (latest.size - readyIn(revisions.length - 1));
  let spare = Math.max(0, readyCount(app) - least);
  for (const [revision, set] of revisions.slice(0, -1).entries()) {
    const unready = set.size - readyIn(revision);
    const removed = Math.max(0, Math.min(room, set.size, unready + spare));
    set.size -= removed;
    room -= removed;
    spare -= Math.max(0, removed - unready);
  }
}
