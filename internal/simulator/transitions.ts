import type { Fingerprint } from '../../pkg/pki/index.ts';
import { caSetFingerprint, ETCD_ROOT, SECRET_STATUS } from '../../pkg/talos/index.ts';
import { isApiServerReady, isListening } from './api-server-health.ts';
import { applyBootstrapManifest, hasBootstrapSecret } from './bootstrap-tokens.ts';
import { storageKeysOf, storageRulesOf, writeSecret } from './encryption.ts';
import { restartEtcdIfStale, writtenEtcdCas } from './etcd-restart.ts';
import { hasTime } from './hardware.ts';
import { isRefusedByTrustd, isRouted, loadJoin, shares } from './join.ts';
import { connectToKubelet } from './kubelet-serving.ts';
import { later } from './later.ts';
import { bootIdOf, bump, minorOf, type Running, type SimMachine, type StaticPods, viewOf } from './machine.ts';
import { materialOf, type OtherInputs, prints } from './material.ts';
import { startMember } from './membership.ts';
import type { Random } from './random.ts';
import { rootCaFile } from './root-ca.ts';
import { draw, type Span } from './timing.ts';
import { electVirtualIp, releaseVirtualIp } from './virtual-ip.ts';
import type { World } from './world.ts';

/** The state transitions that Talos performs on a node, with the order and timing of real Talos. */

/** Stores a config as ApplyConfiguration does. Unless it is staged, the controllers act on it shortly afterwards. */
export function storeConfiguration(
  world: World,
  machine: SimMachine,
  config: string,
  options: { staged: boolean },
): void {
  endTrial(machine);
  if (!machine.isStateFull && machine.hardware.stateError === undefined) machine.persistent = config;
  bump(machine, 'MachineConfig/persistent');
  if (options.staged) void world.mint.learn?.(machine, config).catch(unlearned(world, machine));
  else activate(world, machine, config);
}

/**
 * Activates a config temporarily, as mode TRY does, then restores the previous one. Storing a config meanwhile cancels
 * the rollback, so staging one leaves the tried config active.
 */
export function tryConfiguration(world: World, machine: SimMachine, config: string, timeoutMs: number): void {
  endTrial(machine);
  const { boot, config: before } = machine;
  activate(world, machine, config);
  machine.endTrial = world.clock.schedule(timeoutMs, () => {
    machine.endTrial = undefined;
    if (machine.boot === boot) activate(world, machine, before);
  });
}

function endTrial(machine: SimMachine): void {
  machine.endTrial?.();
  machine.endTrial = undefined;
}

function activate(world: World, machine: SimMachine, config: string): void {
  const learned = world.mint.learn?.(machine, config);
  machine.config = config;
  machine.view = viewOf(config, machine.name);
  bump(machine, 'MachineConfig/active');
  later(world, machine, world.timing.controllers, () => {
    if (learned === undefined) {
      takeUp(world, machine);
      return;
    }
    const { boot } = machine;
    // Skip this config if a newer one, or a reboot, has superseded it.
    const isCurrent = (): boolean => machine.boot === boot && machine.config === config;
    learned.then(() => isCurrent() && takeUp(world, machine), unlearned(world, machine));
  });
}

/**
 * Returns an error handler for a config whose CA cannot issue certificates. It only logs the error, because a Talos
 * node keeps its current certificates in that case.
 */
function unlearned(world: World, machine: SimMachine): (error: unknown) => void {
  return (error) =>
    world.trace(`${machine.name} keeps its material: ${error instanceof Error ? error.message : error}`);
}

/** Runs the Talos controllers: updates the resources from the active config, and restarts what depends on them. */
export function takeUp(world: World, machine: SimMachine): void {
  const before = machine.taken;
  const next = materialOf(machine.view, minorOf(machine));
  machine.taken = next;
  const others = takeOthers(world, machine);
  const changed = loadJoin(world, machine);
  if (changed('cluster-identity')) bump(machine, 'DiscoveryConfig');
  world.trace(`${machine.name} took its configuration`);
  machine.onConfigLoaded?.();
  if (
    changed('talos-token') ||
    others.has('talos') ||
    prints(before.talos.accepted).join() !== prints(next.talos.accepted).join() ||
    before.talos.issuing?.fingerprint !== next.talos.issuing?.fingerprint
  ) {
    bump(machine, 'OSRoot');
    renewApi(world, machine);
  }
  if (
    changed('bootstrap-token') ||
    others.has('kubelet') ||
    prints(before.kubelet).join() !== prints(next.kubelet).join()
  ) {
    bump(machine, 'KubeletSecrets');
    restartKubelet(world, machine);
  }
  const { plane } = machine;
  if (plane === undefined) return;
  // Read the encryption keys from the config text, because the parsed view has their names but not their bytes.
  const keys = storageKeysOf(machine.config);
  const hasOtherKeys = JSON.stringify(keys) !== JSON.stringify(plane.apiServer.dueKeys ?? plane.apiServer.storageKeys);
  plane.apiServer.dueKeys = keys;
  if (
    hasOtherKeys ||
    changed('bootstrap-token') ||
    others.has('kubernetes') ||
    before.kubernetesKey !== next.kubernetesKey
  ) {
    bump(machine, 'KubernetesRoot', 'KubernetesSecrets', 'KubernetesDynamicCerts', 'SecretStatus');
    machine.updatedAt.set(SECRET_STATUS.type, world.clock.now());
    applyBootstrapManifest(world, machine);
    restartStaticPods(world, machine);
  }
  // Restart all static pods if the API server's port changed. A real node restarts only kube-apiserver.
  if (before.apiServerPort !== next.apiServerPort) restartStaticPods(world, machine);
  if (etcdKey(before) !== etcdKey(next)) {
    bump(machine, 'EtcdRoot');
    machine.updatedAt.set(ETCD_ROOT.type, world.clock.now());
    // If the CA's certificate and key do not match, no new certificates are issued and the old ones stay.
    if (next.etcd?.signer !== undefined) {
      bump(machine, 'EtcdSecrets', 'PKIStatus');
      plane.etcdLeaf = next.etcd.signer;
      restartForEtcdCas(world, machine, before);
    }
    world.etcd.update();
  }
  if (others.has('etcd') && writtenEtcdCas(machine) !== undefined) restartEtcd(world, machine);
}

function restartForEtcdCas(world: World, machine: SimMachine, before: SimMachine['taken']): void {
  if ([undefined, caSetFingerprint(prints(before.etcd?.bundle ?? []))].includes(writtenEtcdCas(machine))) return;
  machine.updatedAt.set(SECRET_STATUS.type, world.clock.now());
  restartEtcd(world, machine);
  restartStaticPods(world, machine, 'kube-apiserver');
}

/** How long Talos keeps the static pods while etcd is unhealthy. */
const ETCD_GRACE_MS = 30_000;

/** If etcd is slow to recover from its restart, Talos removes the static pods until it has. */
function restartEtcd(world: World, machine: SimMachine): void {
  function watch(stoppedAt: number): void {
    const isLate = world.clock.monotonic() - stoppedAt >= ETCD_GRACE_MS;
    if (world.etcd.isHealthy(machine)) {
      if (isLate) later(world, machine, world.timing.podsAfterBoot, () => startPods(world, machine));
      return;
    }
    if (isLate && machine.kubelet.isRunning && machine.plane?.apiServer.pod !== undefined) {
      stopPods(machine);
      endpointsChanged(world, machine);
      world.trace(`${machine.name} static pods removed, because etcd is unhealthy`);
    }
    later(world, machine, [1_000, 1_000], () => watch(stoppedAt));
  }
  restartEtcdIfStale(world, machine, () => watch(world.clock.monotonic()));
}

/** For each group of config fields, the Talos resources that depend on that group alone. */
const ALONE: readonly (readonly [keyof OtherInputs, readonly string[]])[] = [
  ['machineNames', ['CertSAN/api']],
  ['apiServerNames', ['CertSAN/k8s']],
  ['etcd', ['EtcdConfig', 'EtcdSpec']],
  ['encryption', ['EtcdEncryptionConfig']],
];

/** Loads the config fields other than CAs, and returns those that changed. */
function takeOthers(world: World, machine: SimMachine): ReadonlySet<keyof OtherInputs> {
  const before = machine.others;
  const next = world.mint.otherInputs?.(machine.config);
  if (before === undefined || next === undefined) return new Set();
  // If the new encryption rules cannot be written, the existing file stays.
  machine.others = { ...next, encryption: next.encryption ?? before.encryption };
  const differs = (name: keyof OtherInputs): boolean => machine.others?.[name] !== before[name];
  const changed = new Set((Object.keys(next) as (keyof OtherInputs)[]).filter(differs));
  for (const [name, types] of ALONE) if (changed.has(name)) bump(machine, ...types);
  return changed;
}

function etcdKey({ etcd }: SimMachine['taken']): string {
  return etcd === undefined ? '' : `${prints(etcd.bundle).join()} ${etcd.signer}`;
}

/** Renews apid's certificate. A control plane signs its own, and a worker asks trustd on any control plane. */
function renewApi(world: World, machine: SimMachine): void {
  const { issuing, accepted } = machine.taken.talos;
  if (issuing !== undefined) {
    machine.api = { issuer: issuing.fingerprint, accepted };
    machine.apiValidFrom = world.clock.monotonic() + machine.clockAheadMs;
    bump(machine, 'ApiCertificates', 'TrustdCertificates');
    return;
  }
  later(world, machine, world.timing.signing, () => askTrustd(world, machine));
}

function askTrustd(world: World, machine: SimMachine): void {
  const trusted = prints(machine.taken.talos.accepted);
  const answering = world
    .planes()
    .filter((plane) => plane.isUp && !plane.isCutOff && trusted.includes(plane.api.issuer))
    .filter((plane) => shares('talos-token', machine, plane) && isRouted(machine, plane, world.clock.monotonic()));
  if (answering.length === 0) {
    later(world, machine, [3_000, 3_000], () => askTrustd(world, machine));
    return;
  }
  const plane = world.random(`${machine.name}/trustd/${world.clock.monotonic()}`).pick(answering);
  machine.api = { issuer: plane.api.issuer, accepted: plane.taken.talos.accepted };
  machine.apiValidFrom = world.clock.monotonic() + plane.clockAheadMs;
  if (machine.apid.state === 'no-certificate') machine.apid.state = 'serving';
  world.trace(`${machine.name} certificate by ${plane.name}`);
  bump(machine, 'ApiCertificates');
}

/** Restarts the kubelet with the current CAs. Its client certificate is deleted if they do not include its issuer. */
export function restartKubelet(world: World, machine: SimMachine): void {
  const { kubelet } = machine;
  if (kubelet.isRunning && kubelet.hasPodStatus) releaseVirtualIp(world, machine);
  kubelet.hasPodStatus = false;
  kubelet.isRunning = false;
  kubelet.readyAt = Number.POSITIVE_INFINITY;
  kubelet.isStarting = true;
  later(world, machine, world.timing.kubeletStart, () => {
    kubelet.isStarting = false;
    if (kubelet.isRunning || machine.stoppedByConfig === 'kubelet') return;
    kubelet.instance += 1;
    kubelet.startedAt = world.clock.now();
    kubelet.isRunning = true;
    kubelet.upstream = undefined;
    kubelet.trust = prints(machine.taken.kubelet);
    const random = world.random(`${machine.name}/kubelet/${kubelet.instance}`);
    kubelet.readyAt = world.clock.monotonic() + draw(random, world.timing.kubeletHealthy);
    if (kubelet.clientIssuer === undefined || !kubelet.trust.includes(kubelet.clientIssuer)) {
      // Request a new client certificate, also if the kubelet stopped before its last request was answered.
      kubelet.clientIssuer = undefined;
      askForCertificate(world, machine);
    }
    connectToKubelet(world, machine);
    world.trace(`${machine.name} kubelet started`);
    const beat = (): void => world.kubernetes.heartbeat(world, machine);
    later(world, machine, [500, 1_000], beat);
    const healthyMs = kubelet.readyAt - world.clock.monotonic();
    later(world, machine, [healthyMs, healthyMs + 500], beat);
  });
}

/** Requests a kubelet's client certificate with its bootstrap token. The leading controller manager signs it. */
function askForCertificate(world: World, machine: SimMachine): void {
  later(world, machine, [1_000, 3_000], () => {
    const { kubelet } = machine;
    if (kubelet.clientIssuer !== undefined) return;
    const signer = world.kubernetes.leader(world)?.taken.kubernetes?.issuing.fingerprint;
    const isServed =
      hasBootstrapSecret(world, machine.join.secrets.bootstrapToken?.expose() ?? '') &&
      world
        .planes()
        .filter((plane) => isRouted(machine, plane, world.clock.monotonic()))
        .some((plane) => isApiServerReady(world, plane) && kubelet.trust.includes(servingIssuer(plane)));
    const isApproved = world.clock.monotonic() >= world.kubernetes.approvesFrom;
    if (kubelet.isRunning && signer !== undefined && isServed && isApproved) {
      kubelet.clientIssuer = signer;
      kubelet.upstream = undefined;
      const [certificate] = world.mint.pair(signer, { machine, use: 'kubelet-client' }).certificates;
      if (certificate !== undefined)
        world.kubernetes.requests.push({ machine: machine.name, at: world.clock.now(), certificate });
      world.trace(`${machine.name} kubelet has a new client certificate`);
      world.kubernetes.heartbeat(world, machine);
    } else askForCertificate(world, machine);
  });
}

/**
 * The CA of a control plane's kube-apiserver certificate. The server reloads that certificate as soon as it changes.
 */
export function servingIssuer(plane: SimMachine): Fingerprint {
  return plane.taken.kubernetes?.issuing.fingerprint ?? ('' as Fingerprint);
}

/**
 * Restarts all three static pods, or only one, once the kubelet notices that their files changed (within 20 s). While it is dead,
 * the old pods keep running.
 */
export function restartStaticPods(world: World, machine: SimMachine, pods: StaticPods = 'all'): void {
  const { plane } = machine;
  if (plane === undefined) return;
  const wasDue = plane.podsDue;
  plane.podsDue = wasDue === 'all' ? wasDue : pods;
  if (wasDue) return;
  later(world, machine, world.timing.staticPodPoll, () => {
    const due = plane.podsDue || pods;
    plane.podsDue = false;
    if (!machine.kubelet.isRunning && !machine.kubelet.isStarting) {
      restartStaticPods(world, machine, due);
      return;
    }
    stopPods(machine, due);
    endpointsChanged(world, machine);
    world.trace(`${machine.name} static pods stopped`);
    later(world, machine, world.timing.podStop, () => startPods(world, machine, due));
  });
}

function stopPods({ plane, podsReady }: SimMachine, pods: StaticPods = 'all'): void {
  const processes = plane === undefined ? [] : [plane.apiServer, plane.controllerManager, plane.scheduler];
  for (const process of pods === 'all' ? processes : processes.slice(0, 1)) {
    process.isRunning = false;
    process.readyAt = Number.POSITIVE_INFINITY;
  }
  if (plane !== undefined) plane.apiServer.pod = undefined;
  for (const name of Object.keys(podsReady)) if (pods === 'all' || name === pods) podsReady[name] = false;
}

function startPods(world: World, machine: SimMachine, pods: StaticPods = 'all'): void {
  const { plane } = machine;
  // Do nothing if the static pods already exist. A boot and a config applied during that boot may both call this.
  if (plane === undefined || plane.apiServer.pod !== undefined) return;
  if (!machine.kubelet.isRunning) {
    later(world, machine, [1_000, 1_000], () => startPods(world, machine, pods));
    return;
  }
  const random = world.random(`${machine.name}/pods/${machine.boot}/${plane.apiServer.instance}`);
  startApiServer(world, machine, random);
  plane.apiServer.pod = plane.apiServer.instance;
  if (pods !== 'all' && plane.scheduler.isRunning) return;
  for (const process of [plane.controllerManager, plane.scheduler]) startProcess(world, process, random);
  plane.controllerManager.rootCa = rootCaFile(machine.version, machine.taken);
  world.trace(`${machine.name} static pods started`);
}

function startProcess(world: World, process: Running, random: Random): void {
  process.instance += 1;
  process.startedAt = world.clock.now();
  process.isRunning = true;
  process.readyAt = world.clock.monotonic() + draw(random, world.timing.podStart);
}

/** Starts a kube-apiserver container. It reads the files that Talos has rendered by now. */
export function startApiServer(world: World, machine: SimMachine, random: Random): void {
  const { plane } = machine;
  if (plane === undefined || machine.stoppedByConfig === 'kube-apiserver') return;
  startProcess(world, plane.apiServer, random);
  plane.apiServer.etcdPool = prints(machine.taken.etcd?.bundle ?? []);
  plane.apiServer.etcdLink = undefined;
  plane.apiServer.port = machine.taken.apiServerPort ?? 0;
  plane.apiServer.isFrozen = false;
  const { staleKeyFiles } = plane.apiServer;
  const config = staleKeyFiles ?? machine.config;
  plane.apiServer.storageRules = storageRulesOf(config);
  plane.apiServer.storageKeys = storageKeysOf(config);
  plane.apiServer.dueKeys = undefined;
  plane.apiServer.config = config;
  plane.apiServer.tokenKeys = (
    staleKeyFiles === undefined ? machine.view : viewOf(config, machine.name)
  ).serviceAccount;
  const readyMs = plane.apiServer.readyAt - world.clock.monotonic();
  later(world, machine, [readyMs, readyMs], () => {
    endpointsChanged(world, machine);
    writeSecret(world, machine, `written-through-${machine.name}`);
  });
}

/**
 * A kube-apiserver leaves the Endpoints when it stops gracefully, and returns when it is ready. Workers see the change
 * through another API server and request a new certificate from any trustd. They get the issuer and accepted CAs that
 * this trustd's control plane has at that time (docs/development/talos-observed.md).
 */
export function endpointsChanged(world: World, ofPlane: SimMachine): void {
  if (!world.planes().some((plane) => plane !== ofPlane && isListening(world, plane))) return;
  for (const machine of world.machines()) {
    if (machine.role !== 'worker' || !machine.isUp || machine.isCutOff) continue;
    later(world, machine, world.timing.signing, () => askTrustd(world, machine));
  }
}

/** Starts a reboot. The Talos API goes down shortly afterwards, and returns in a new boot. */
export function beginReboot(world: World, machine: SimMachine, usesKexec = true): void {
  if (machine.isRebooting) return;
  machine.isRebooting = true;
  world.trace(`${machine.name} reboot begins`);
  electVirtualIp(world);
  later(world, machine, world.timing.shutdown, () => {
    world.kubernetes.workloads.shutDown(world, machine.name);
    // etcd transfers leadership when it is stopped gracefully.
    world.etcd.forfeit(machine);
    endpointsChanged(world, machine);
    powerOff(world, machine, usesKexec && machine.hardware.hangsAfterKexec ? undefined : world.timing.boot);
  });
}

/** Powers a node off. It boots again after a delay within `boot`, or stays off if that is undefined. */
export function powerOff(world: World, machine: SimMachine, boot: Span | undefined): void {
  endTrial(machine);
  machine.isUp = false;
  machine.boot += 1;
  machine.isRebooting = true;
  stopPods(machine);
  for (const process of [machine.kubelet, machine.plane?.etcd]) {
    if (process === undefined) continue;
    process.isRunning = false;
    process.readyAt = Number.POSITIVE_INFINITY;
  }
  world.etcd.update();
  world.trace(`${machine.name} down`);
  if (boot !== undefined) later(world, machine, boot, () => powerOn(world, machine));
}

/** Boots a node, which reloads everything from its persistent config. */
export function powerOn(world: World, machine: SimMachine): void {
  if (machine.isUp) return;
  machine.isUp = true;
  machine.upSince = world.clock.now();
  machine.isRebooting = false;
  machine.bootId = bootIdOf(machine.name, machine.boot, machine.node?.uid ?? machine.name);
  machine.version = machine.hardware.stagedVersion ?? machine.version;
  machine.hardware.stagedVersion = undefined;
  machine.config = machine.persistent;
  machine.view = viewOf(machine.config, machine.name);
  machine.versions.clear();
  for (const { type } of [ETCD_ROOT, SECRET_STATUS]) machine.updatedAt.set(type, world.clock.now());
  machine.taken = materialOf(machine.view, minorOf(machine));
  machine.others = world.mint.otherInputs?.(machine.config);
  loadJoin(world, machine);
  machine.apid.restartedAt = undefined;
  machine.apid.state = machine.plane === undefined && isRefusedByTrustd(world, machine) ? 'no-certificate' : 'serving';
  if (machine.plane !== undefined) machine.plane.podsDue = false;
  renewApi(world, machine);
  world.trace(`${machine.name} up in boot ${machine.boot}`);
  machine.onConfigLoaded?.();
  startServices(world, machine);
}

/** Starts the kubelet and etcd, once the node's clock is synchronized. */
function startServices(world: World, machine: SimMachine): void {
  if (!hasTime(machine, world.clock.now())) {
    later(world, machine, [1_000, 1_000], () => startServices(world, machine));
    return;
  }
  restartKubelet(world, machine);
  const { plane } = machine;
  if (plane === undefined) return;
  applyBootstrapManifest(world, machine);
  if (machine.taken.etcd?.signer !== undefined) plane.etcdLeaf = machine.taken.etcd.signer;
  later(world, machine, world.timing.etcdStart, () =>
    startMember(world, machine, () =>
      later(world, machine, world.timing.podsAfterBoot, () => startPods(world, machine)),
    ),
  );
}
