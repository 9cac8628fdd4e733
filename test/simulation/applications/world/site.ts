import { isListening, type Mint, type World } from '../../../../internal/simulator/index.ts';
import { POD_CONTAINERS } from '../../ports/pod-containers.ts';
import { type Audited, createAuditLog } from './audit-log.ts';
import { autoscale } from './autoscaler.ts';
import { BACK_OFF_MS, createPodContainers } from './containers.ts';
import { control, create } from './controllers.ts';
import { RENEWAL_MS, runPod, start } from './kubelet.ts';
import {
  type App,
  type AppSpec,
  NAMESPACE,
  nodesFor,
  PINNED_NODE,
  type Pod,
  type RoomSpec,
  type Site,
} from './model.ts';
import { NODE_MEMORY, priorityOf } from './room.ts';
import { attachVolume, detachVolumes } from './volumes.ts';

/** How long the applications run, and fill the audit log, before the rotation. */
const HISTORY_MS = 1_200_000;
const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const LEASE_SECONDS = 10;

const LEASE_RENEWAL: Audited = {
  verb: 'update',
  requestURI: '/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/apiserver',
  userAgent: 'kube-apiserver/v1.36.3',
  sourceIPs: ['::1'],
  user: { username: 'system:apiserver' },
};

/** Runs these applications on a cluster, in place of the simulator's web server. */
export async function createSite(
  world: World<Mint>,
  specs: readonly AppSpec[],
  { quota, autoscales }: RoomSpec = {},
): Promise<Site> {
  const { clock, kubernetes } = world;
  const { workloads, rootCas } = kubernetes;
  for (const pod of workloads.pods.filter(({ app }) => app === 'web')) workloads.delete(world, pod, { force: true });
  workloads.deployments.splice(
    workloads.deployments.findIndex(({ name }) => name === 'web'),
    1,
  );
  // Talos's CoreDNS starts on the control planes, but a worker can run it too.
  for (const each of workloads.deployments) Object.assign(each, { on: 'any' });
  rootCas.set(NAMESPACE, rootCas.get('default') ?? '');
  for (const machine of world.machines()) kubernetes.heartbeat(world, machine);

  const [log, beginsAt] = [createAuditLog(clock.now), clock.now() + HISTORY_MS];
  const site: Site = {
    world,
    apps: [],
    room: {
      quota,
      autoscales,
      nodeMemory: NODE_MEMORY,
      hasLargeNode: specs.some((each) => each.placement === 'large'),
    },
    staleUses: new Map(),
    powerless: new Set(),
    log,
    beginsAt,
    renewedAt: clock.now(),
    tell: () => undefined,
  };
  POD_CONTAINERS.set(world, createPodContainers(site));
  for (const spec of specs) addApp(site, spec);
  tick(site, 0);
  await clock.run(clock.sleep(HISTORY_MS));
  return site;
}

function tick(site: Site, second: number): void {
  const { world, apps, log } = site;
  if (second % LEASE_SECONDS === 0)
    for (const plane of world.planes()) if (isListening(world, plane)) log.write(plane.name, LEASE_RENEWAL);
  const now = world.clock.now();
  if (second % 2 === 0 && world.kubernetes.leader(world)) {
    site.renewedAt = now;
    for (const app of apps.toSorted((a, b) => priorityOf(b) - priorityOf(a))) control(site, app, now);
    autoscale(site);
  }
  for (const app of apps) {
    for (const pod of app.pods) runPod(site, pod);
    detachVolumes(site, app);
    if (app.spec.heldSeconds) app.finished = app.finished.filter(({ freedAt = Infinity }) => now < freedAt);
  }
  site.onTick?.();
  world.clock.schedule(1_000, () => tick(site, second + 1));
}

function addApp(site: Site, spec: AppSpec): void {
  const { world } = site;
  const replicas = spec.kind === 'DaemonSet' ? nodesFor(world, spec).length : spec.replicas;
  const app: App = {
    spec,
    random: world.random(`application/${spec.name}`),
    pods: [],
    finished: [],
    needed: site.apps.find((each) => each.spec.name === spec.needs),
    replicas,
    budget: spec.budget,
    webhook: spec.webhook,
    annotations: {},
    revisions: [{ annotations: {}, size: replicas }],
    disks: new Map(),
    attachments: new Map(),
    breaks: () => false,
    created: 0,
  };
  site.apps.push(app);
  if (spec.past === 'failed-pod') leaveFailedPod(app, world.clock.now() - DAY_MS);
  if (spec.past !== 'young') startYesterday(site, app);
  if (spec.hadPowerCut) for (const pod of app.pods) surviveCut(pod, world.clock.now() - 6 * HOUR_MS);
  if (spec.past === 'held-pods') for (const { node } of [...app.pods]) leaveHeldPod(app, node, world.clock.now());
  if (spec.past === 'sick-replica' || spec.past === 'crash-loop') breakHoursAgo(app, world.clock.now());
}

function surviveCut(pod: Pod, at: number): void {
  const { initSeconds = 0, startSeconds } = pod.app.spec;
  pod.rerun = { count: 1, at, endedAt: at + initSeconds * 1_000 };
  pod.run.startedAt = pod.rerun.endedAt;
  pod.restarts += 1;
  pod.readyChangedAt = at + startSeconds * 1_000;
}

function leaveFailedPod(app: App, at: number): void {
  create(app, 0, at - HOUR_MS);
  const past = { node: PINNED_NODE, startedAt: at - HOUR_MS, readyChangedAt: at, end: { phase: 'Failed', at } };
  app.finished.push(Object.assign(app.pods.pop(), past));
}

function leaveHeldPod(app: App, node: string, at: number): void {
  const { heldSeconds } = app.spec;
  create(app, 0, at - 2 * DAY_MS);
  const past = { node, startedAt: at - 2 * DAY_MS, readyChangedAt: at, deletedAt: at, end: { phase: 'Succeeded', at } };
  app.finished.push(Object.assign(app.pods.pop(), past, heldSeconds && { freedAt: at + heldSeconds * 1_000 }));
}

/** The cause stays with a slot. A Deployment's next pod is free of it, unless the cause is a crash loop. */
function breakHoursAgo(app: App, now: number): void {
  const isLoop = app.spec.past === 'crash-loop';
  const chosen = app.random.pick(app.pods);
  app.breaks = (slot) => slot === chosen.slot && (isLoop || slot !== undefined);
  for (const pod of app.pods.filter((each) => each === chosen || app.breaks(each.slot))) {
    Object.assign(pod, { isBroken: true, isReady: false, readyChangedAt: now - 3 * HOUR_MS });
    if (app.leader === pod) app.leader = undefined;
    if (!isLoop) continue;
    pod.restarts = 30;
    Object.assign(pod.run, { clients: [], restartsAt: now + app.random.between(0, BACK_OFF_MS) });
  }
}

/** Starts the pods as their controller would have a day ago, which for an ordered StatefulSet is one by one. */
function startYesterday(site: Site, app: App): void {
  const startMs = app.spec.startSeconds * 1_000;
  for (let at = site.world.clock.now() - DAY_MS; app.pods.length < app.replicas; at += startMs) {
    control(site, app, at);
    if (app.overQuota || app.pods.some(({ node }) => node === undefined))
      throw new Error(`the cluster has no room to start ${app.spec.name}`);
    for (const pod of app.pods.filter(({ run }) => run === undefined)) {
      Object.assign(pod, { admittedAt: at, initAt: at });
      attachVolume(pod);
      start(site, pod, site.world.find(pod.node), at + (app.spec.initSeconds ?? 0) * 1_000);
      pod.run.isWarm = true;
      app.leader ??= pod;
      if (app.spec.readiness !== 'leader' || app.leader === pod)
        Object.assign(pod, { isReady: true, readyChangedAt: at + startMs });
      age(pod, site.world.clock.now());
    }
  }
}

/** Gives a pod a token that has been renewed many times, and clients that are anywhere in their cycles. */
function age({ app, uid, run }: Pod, now: number): void {
  const within = (ms: number): number => app.random.between(0, ms);
  const { files } = run;
  files.token = { ...files.token, id: `${uid}-renewed`, issuedAt: now - within(RENEWAL_MS) };
  run.clients = run.clients.filter(({ spec }) => spec.calls !== 'start');
  for (const client of run.clients) {
    if (client.spec.token !== 'never') client.token.value = files.token;
    client.token.readAt = now - within(client.spec.token === 'slowly' ? 600_000 : 60_000);
    client.ca.readAt = now - within(300_000);
    client.dueAt = now + within(client.spec.calls === 'demand' ? RENEWAL_MS : client.spec.every * 1_000);
  }
}
