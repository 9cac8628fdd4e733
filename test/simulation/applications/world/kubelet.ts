import { isDeepStrictEqual } from 'node:util';
import { isApiServerReady, type SimMachine } from '../../../../internal/simulator/index.ts';
import { once } from '../../../../internal/simulator/kube/shared.ts';
import { readMachineConfig } from '../../../../pkg/machineconfig/index.ts';
import { backOffMs, restartStopped } from './containers.ts';
import {
  type Files,
  graceOf,
  isServing,
  isSick,
  lacksContainer,
  NAMESPACE,
  type Pod,
  type Run,
  readyCount,
  type Site,
  type StopCause,
  servingCount,
  type Token,
} from './model.ts';
import { causeDemand, disconnect, runClient, startClients } from './programs.ts';
import { attachVolume } from './volumes.ts';

/** The age at which a kubelet renews a token. */
export const RENEWAL_MS = 2_880_000;
const SYNC_MS = 75_000;
const STOP_SECONDS = 4;

/** How long a pod tolerates an unreachable node by default. */
const TOLERATION_MS = 300_000;

/** How long the containers of a crash loop run. */
const CRASH_MS = 20_000;

const signerIn = once((config) => readMachineConfig(config, 'a config').serviceAccount?.issuer);

/** Begins to terminate a pod. One that has ended goes at once. */
export function deletePod(site: Site, pod: Pod, cause: StopCause): void {
  if (pod.deletedAt !== undefined) return;
  const { app } = pod;
  const now = site.world.clock.now();
  // The owner does not wait for a slow pod, and deletes it by force.
  pod.stopsAt = now + (cause === 'owner' ? STOP_SECONDS : secondsToStop(pod)) * 1_000;
  if (!pod.end) stopContainers(site, pod, cause);
  else if (app.spec.stop !== 'finalizer') app.finished = app.finished.filter((each) => each !== pod);
  pod.deletedAt = now;
  if (app.spec.heldSeconds) pod.freedAt = now + app.spec.heldSeconds * 1_000;
}

function secondsToStop({ app, run }: Pod): number {
  const { stop = STOP_SECONDS } = app.spec;
  if (run === undefined || stop === 'finalizer') return STOP_SECONDS;
  return stop === 'hangs' ? Infinity : Math.min(stop, graceOf(app));
}

/** Runs one second of a deleted pod. Only its kubelet removes it, so it stays while its node is down. */
function terminate(site: Site, pod: Pod, machine: SimMachine | undefined, now: number): void {
  const { app } = pod;
  if (machine?.isUp === false) pod.stopsAt = Math.min(pod.stopsAt, now);
  if (machine && (!machine.isUp || now < pod.stopsAt)) return;
  if (app.spec.stop !== undefined) site.tell(`${pod.name} has stopped`);
  app.pods = app.pods.filter((each) => each !== pod);
  if (app.spec.stop !== 'finalizer') return;
  pod.end = { phase: 'Succeeded', at: now };
  app.finished.push(pod);
}

/** Runs one second of a pod whose node has no power. It counts as ready until Kubernetes misses the node. */
function strand(site: Site, pod: Pod, { node }: SimMachine, now: number): void {
  for (const client of pod.run?.clients ?? []) disconnect(client);
  if (node.ready === 'True') return;
  if (pod.run) {
    stopContainers(site, pod, 'power loss');
    pod.rerun = { count: (pod.rerun?.count ?? 0) + 1 };
  }
  pod.strandedAt ??= now;
  if (now - pod.strandedAt >= TOLERATION_MS && pod.app.spec.kind !== 'DaemonSet') deletePod(site, pod, 'power loss');
}

/** Ends a pod with its node. The kubelet never starts it again, so its controller must create another. */
function finish(site: Site, pod: Pod): void {
  const { app } = pod;
  stopContainers(site, pod, 'reboot');
  pod.end = { phase: app.random.pick(['Succeeded', 'Failed']), at: site.world.clock.now() };
  app.pods = app.pods.filter((each) => each !== pod);
  app.finished.push(pod);
}

function stopContainers(site: Site, pod: Pod, cause: StopCause): void {
  const note = pod.isBroken && isServing(pod) ? ', before its first crash' : '';
  site.tell(`${pod.name} on ${pod.node ?? 'no node'} stops: ${cause}${note}`);
  site.onStop?.(pod, cause);
  for (const client of pod.run?.clients ?? []) disconnect(client);
  pod.run = undefined;
  if (pod.app.leader === pod) pod.app.leader = undefined;
  setReady(site, pod, false);
}

function setReady({ world, tell }: Site, pod: Pod, isReady: boolean): void {
  if (pod.isReady === isReady) return;
  pod.isReady = isReady;
  pod.readyChangedAt = world.clock.now();
  tell(`${pod.name} on ${pod.node} is ${isReady ? 'ready' : 'unready'} (${readyCount(pod.app)}/${pod.app.replicas})`);
}

/** Runs one second of a pod. */
export function runPod(site: Site, pod: Pod): void {
  const now = site.world.clock.now();
  const machine = site.world.find(pod.node ?? '');
  if (pod.deletedAt !== undefined) terminate(site, pod, machine, now);
  else if (site.powerless.has(pod.node)) strand(site, pod, machine, now);
  else if (machine !== undefined) keepRunning(site, pod, machine, now);
}

function keepRunning(site: Site, pod: Pod, machine: SimMachine, now: number): void {
  if (pod.run && (!machine.isUp || pod.run.boot !== machine.boot)) finish(site, pod);
  else if (pod.run === undefined && isPrepared(site, pod, machine, now)) start(site, pod, machine, now);
  if (pod.run) runContainers(site, pod, machine, pod.run);
}

/** Mounts the pod's volume, and then runs its init container. Returns whether both are done. */
function isPrepared(site: Site, pod: Pod, machine: SimMachine, now: number): boolean {
  if (!machine.isUp) pod.initAt = undefined;
  if (upstreamOf(site, machine) === undefined) return false;
  pod.admittedAt ??= now;
  if (!attachVolume(pod)) return false;
  pod.initAt ??= now;
  if (pod.rerun) pod.rerun.at ??= now;
  return now - (pod.rerun?.at ?? pod.initAt) >= (pod.app.spec.initSeconds ?? 0) * 1_000;
}

function runContainers(site: Site, pod: Pod, machine: SimMachine, run: Run): void {
  const { app } = pod;
  const now = site.world.clock.now();
  project(site, pod, machine, run.files);
  if (run.restartsAt !== undefined && now >= run.restartsAt) {
    Object.assign(run, { startedAt: now, restartsAt: undefined, clients: startClients(site, app, run.files, now) });
    pod.restarts += 1;
  }
  if (machine.kubelet.isRunning) restartStopped(site, pod, run);
  const isLooping = pod.isBroken && app.spec.past === 'crash-loop';
  if (isLooping && run.restartsAt === undefined && now - run.startedAt >= CRASH_MS) crash(pod, run, now);
  for (const client of run.clients) runClient(site, pod, client, run.files);
  const isMissed = pod.stops.some(({ isNoticed, restartedAt }) => isNoticed && restartedAt === undefined);
  if (isMissed) setReady(site, pod, false);
  else if (!lacksContainer(pod))
    setReady(site, pod, run.restartsAt === undefined && (isLooping || passesProbe(pod, run, now)));
}

function passesProbe(pod: Pod, run: Run, now: number): boolean {
  const { app } = pod;
  const { startSeconds, initSeconds = 0 } = app.spec;
  const startedAt = Math.max(run.startedAt, ...pod.stops.map(({ restartedAt }) => restartedAt));
  const hasHadTime = now - startedAt >= (startSeconds - initSeconds) * 1_000;
  run.isWarm ||= hasHadTime && (!app.needed || servingCount(app.needed) > 0);
  const works = run.isWarm && !isSick(pod);
  if (works) app.leader ??= pod;
  return works && (app.spec.readiness !== 'leader' || app.leader === pod);
}

/** The containers exit. The kubelet starts them again after 10 s, and doubles that pause each time. */
function crash({ restarts }: Pod, run: Run, now: number): void {
  for (const client of run.clients) disconnect(client);
  run.clients = [];
  run.crash = { startedAt: run.startedAt, at: now };
  run.restartsAt = now + backOffMs(restarts);
}

/** The API server that the kubelet can use now. */
function upstreamOf({ world }: Site, { isUp, kubelet }: SimMachine): SimMachine | undefined {
  const server = world.find(kubelet.upstream?.name ?? '');
  return isUp && kubelet.isRunning && server && isApiServerReady(world, server) ? server : undefined;
}

function tokenFor({ uid }: Pod, signer: string | undefined, issuedAt: number): Token {
  return { id: `${uid}-${Math.round(issuedAt)}`, signer, issuedAt };
}

/** Starts a pod's containers, if its kubelet can get a token for it. */
export function start(site: Site, pod: Pod, machine: SimMachine, startedAt: number): void {
  const server = upstreamOf(site, machine);
  if (server === undefined) return;
  const copy = {
    token: tokenFor(pod, server.plane?.apiServer.tokenKeys?.issuer, startedAt),
    ca: site.world.kubernetes.rootCas.get(NAMESPACE) ?? '',
  };
  const files = {
    ...copy,
    copy,
    syncedAt: startedAt,
    annotations: pod.annotations,
    kubelet: machine.kubelet.tokens?.instance,
  };
  const clients = startClients(site, pod.app, files, startedAt);
  pod.run = { startedAt, boot: machine.boot, files, clients, isWarm: false };
  if (pod.startedAt !== undefined) pod.restarts += 1;
  if (pod.rerun) pod.rerun.endedAt = startedAt;
  pod.startedAt ??= startedAt;
  pod.strandedAt = undefined;
  causeDemand(site, pod);
}

/** Updates the token and `ca.crt`. A kubelet that has restarted does both at once, and a changed pod does not wait. */
function project(site: Site, pod: Pod, machine: SimMachine, files: Files): void {
  const now = site.world.clock.now();
  const { tokens } = machine.kubelet;
  const isNewKubelet = tokens !== undefined && tokens.instance !== files.kubelet;
  const isDue = now - files.syncedAt >= SYNC_MS || !isDeepStrictEqual(files.annotations, pod.annotations);
  const server = isDue ? upstreamOf(site, machine) : undefined;
  if (isNewKubelet) files.token = tokenFor(pod, signerIn(tokens.config), now);
  else if (server === undefined) return;
  else if (now - files.token.issuedAt >= RENEWAL_MS)
    files.token = tokenFor(pod, server.plane?.apiServer.tokenKeys?.issuer, now);
  files.kubelet = tokens?.instance;
  files.ca = site.world.kubernetes.rootCas.get(NAMESPACE) ?? '';
  files.syncedAt = now;
  files.annotations = pod.annotations;
}
