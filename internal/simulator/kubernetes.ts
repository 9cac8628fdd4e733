import type { Certificate } from '../../pkg/pki/index.ts';
import { isApiServerReady } from './api-server-health.ts';
import { type StorageKey, writeSecret } from './encryption.ts';
import { hasExpired } from './expiry.ts';
import { isRouted } from './join.ts';
import { whyRootCaIsDenied } from './kube/admission.ts';
import type { History } from './kube/history.ts';
import { BORN_NAMESPACES, type NamespaceState } from './kube/namespaces.ts';
import { createStorage, type Storage } from './kube/storage.ts';
import { type NodeState, newNode, type SimMachine } from './machine.ts';
import { followNodes } from './node-pods.ts';
import { storeRootCa } from './root-ca.ts';
import { servingIssuer } from './transitions.ts';
import { createWorkloads, type Workloads } from './workloads.ts';
import type { World } from './world.ts';

/** The ConfigMap `kube-system/extension-apiserver-authentication`, to which every API server adds its CAs. */
export interface AuthenticationMap {
  readonly uid: string;
  requestheader: readonly Certificate[];
  client: readonly Certificate[];
  /** When the ConfigMap was created, in milliseconds since the epoch. */
  readonly createdAt: number;
}

/** A client certificate that was issued to a kubelet. */
export interface SignedRequest {
  readonly machine: string;
  /** When the certificate was issued, in milliseconds since the epoch. */
  readonly at: number;
  readonly certificate: Certificate;
}

/** The simulated Kubernetes state and the controllers that change it. Request handling is in `kube-api.ts`. */
export interface SimKubernetes {
  readonly workloads: Workloads;
  /** `kube-root-ca.crt` by namespace, in PEM. */
  readonly rootCas: Map<string, string>;
  /** The annotation that Ichor sets on `kube-root-ca.crt` when it writes the root CA bundle there, by namespace. */
  readonly bundledAt: Map<string, string>;
  /** How often each namespace's `kube-root-ca.crt` has been updated. */
  readonly rootCaUpdates: Map<string, number>;
  authentication: AuthenticationMap | undefined;
  /** The state of the namespaces that clients created or changed. The others count as created with the cluster. */
  readonly namespaces: Map<string, NamespaceState>;
  /** The objects that clients wrote and that do not affect the simulation. */
  readonly storage: Storage;
  /** The change history of all objects. It is created on first use. */
  history: History | undefined;
  /** Certificates that kubelets were given, the newest last. */
  readonly requests: SignedRequest[];
  /** No kubelet's certificate request is approved before this time, in virtual milliseconds. */
  approvesFrom: number;
  /** No status from a kubelet appears in its Node before this time, in virtual milliseconds. */
  nodeStatusFrom: number;
  /**
   * The encryption key of each built-in Secret. One Secret dates from the cluster's creation, and each API server
   * writes one after it starts.
   */
  readonly secrets: Map<string, StorageKey>;
  begin(world: World): void;
  /** Renews a kubelet's Lease and Node status, if an API server accepts the kubelet. */
  heartbeat(world: World, machine: SimMachine): void;
  /** The node whose controller manager is the working leader. */
  leader(world: World): SimMachine | undefined;
  /** The holder of the controller manager's Lease, even if it is not running. */
  lead(): { readonly name: string; readonly instance: number } | undefined;
  /** Runs one controller manager pass, every two seconds: leader election, root CAs and unreachable Nodes. */
  control(world: World): void;
  /** Each API server adds its CAs to the authentication ConfigMap. The first one recreates it if it is missing. */
  publish(world: World, servers: readonly SimMachine[]): void;
  deleteAuthentication(world: World): void;
}

/** The duration of kube-controller-manager's leader Lease. A leader that is gone is replaced after this time. */
const LEASE_MS = 15_000;
/** How long a new leader takes to publish the root CA. The measured time from a fresh start is 7 s. */
const PUBLISH_MS = 5_000;
const NODE_GRACE_MS = 40_000;
/** How often a kubelet reports its Node status when nothing has changed. */
const REPORT_MS = 300_000;

/** Creates the Kubernetes state of a healthy cluster. */
export function createKubernetes(): SimKubernetes {
  let lead: { name: string; instance: number; since: number; seenAt: number } | undefined;
  let maps = 0;

  function isLeading(world: World, machine: SimMachine | undefined): boolean {
    const manager = machine?.plane?.controllerManager;
    return (
      machine !== undefined &&
      manager?.isRunning === true &&
      world.clock.monotonic() >= manager.readyAt &&
      isApiServerReady(world, machine)
    );
  }

  function lookForLeader(world: World): void {
    const now = world.clock.monotonic();
    const current = world.find(lead?.name ?? '');
    if (
      lead !== undefined &&
      isLeading(world, current) &&
      current?.plane?.controllerManager.instance === lead.instance
    ) {
      lead.seenAt = now;
      return;
    }
    if (lead !== undefined && now - lead.seenAt < LEASE_MS * world.timing.pace) return;
    const candidates = world.planes().filter((machine) => isLeading(world, machine));
    if (candidates.length === 0) return;
    const next = world.random(`leader/${now}`).pick(candidates);
    lead = { name: next.name, instance: next.plane?.controllerManager.instance ?? 0, since: now, seenAt: now };
  }

  const kubernetes: SimKubernetes = {
    workloads: createWorkloads(),
    rootCas: new Map(),
    bundledAt: new Map(),
    rootCaUpdates: new Map(),
    authentication: undefined,
    namespaces: new Map(),
    storage: createStorage(),
    history: undefined,
    requests: [],
    approvesFrom: 0,
    nodeStatusFrom: 0,
    secrets: new Map(),
    lead: () => lead,
    begin(world) {
      const { kubernetes: ca, aggregator } = world.bundle;
      const root = world.planes()[0]?.plane?.controllerManager.rootCa ?? ca.certificate.pem;
      for (const name of BORN_NAMESPACES) kubernetes.rootCas.set(name, root);
      const createdAt = world.clock.now();
      const requestheader = [aggregator.certificate];
      kubernetes.authentication = { uid: 'map-0', requestheader, client: [ca.certificate], createdAt };
      kubernetes.workloads.begin(world);
      for (const plane of world.planes()) writeSecret(world, plane, 'oldest');
      lookForLeader(world);
    },
    heartbeat(world, machine) {
      const { kubelet } = machine;
      if (!machine.isUp || machine.isCutOff || !kubelet.isRunning || machine.isStandalone) return;
      if (!isServed(world, machine)) {
        // After repeated heartbeat failures, a kubelet closes all its connections (`onRepeatedHeartbeatFailure`).
        kubelet.upstream = undefined;
        return;
      }
      machine.node ??= register(world, machine);
      const { node } = machine;
      node.leaseAt = world.clock.now();
      node.beatAt = world.clock.monotonic();
      if (node.beatAt >= kubernetes.nodeStatusFrom) tellStatus(world, machine, node);
      tellPods(world, machine);
    },
    leader: (world) => {
      const machine = world.find(lead?.name ?? '');
      return isLeading(world, machine) && machine?.plane?.controllerManager.instance === lead?.instance
        ? machine
        : undefined;
    },
    control(world) {
      lookForLeader(world);
      const machine = kubernetes.leader(world);
      if (machine === undefined || lead === undefined) return;
      const root = machine.plane?.controllerManager.rootCa;
      if (root !== undefined && world.clock.monotonic() - lead.since >= PUBLISH_MS * world.timing.pace) {
        for (const [name, pem] of kubernetes.rootCas) {
          // The controller manager keeps the annotations.
          const file = { pem: root, bundledAt: kubernetes.bundledAt.get(name) };
          if (pem !== root && whyRootCaIsDenied(world, name, file) === undefined) storeRootCa(kubernetes, name, file);
        }
      }
      for (const { node } of world.machines()) {
        if (node !== undefined && world.clock.now() - node.leaseAt > NODE_GRACE_MS) tellReady(world, node, 'Unknown');
      }
      followNodes(world);
      kubernetes.workloads.control(world);
    },
    publish(world, servers) {
      for (const machine of servers) {
        if (!isApiServerReady(world, machine)) continue;
        const client = machine.taken.kubernetes?.accepted ?? [];
        const requestheader = machine.taken.aggregator?.accepted ?? [];
        const map = kubernetes.authentication;
        if (map === undefined) {
          maps += 1;
          kubernetes.authentication = {
            uid: `map-${maps}`,
            client: [...client],
            requestheader: [...requestheader],
            createdAt: world.clock.now(),
          };
          continue;
        }
        map.client = union(map.client, client);
        map.requestheader = union(map.requestheader, requestheader);
      }
    },
    deleteAuthentication(world) {
      kubernetes.authentication = undefined;
      world.trace('authentication map deleted');
      world.clock.schedule(100, () => {
        const ready = world.planes().filter((machine) => isApiServerReady(world, machine));
        if (ready.length > 0) kubernetes.publish(world, [world.random(`map/${world.clock.monotonic()}`).pick(ready)]);
      });
    },
  };
  return kubernetes;
}

/** Appends the certificates that are not yet present. Returns the same array if there are none. */
function union(present: readonly Certificate[], added: readonly Certificate[]): readonly Certificate[] {
  const news = added.filter((each) => !present.some((other) => other.fingerprint === each.fingerprint));
  return news.length === 0 ? present : [...present, ...news];
}

/**
 * Whether the kubelet's API server accepts its client certificate. KubePrism picks any ready server, regardless of
 * authentication failures, and the connection lasts until that server's process exits.
 */
function isServed(world: World, machine: SimMachine): boolean {
  const { kubelet } = machine;
  const plane = upstreamOf(world, machine);
  const accepted = plane?.taken.kubernetes?.accepted ?? [];
  return accepted.some((ca) => ca.fingerprint === kubelet.clientIssuer && !hasExpired(world.clock, ca));
}

function upstreamOf(world: World, machine: SimMachine): SimMachine | undefined {
  const { name, kubelet } = machine;
  const serves = (plane: SimMachine): boolean =>
    isApiServerReady(world, plane) && isRouted(machine, plane, world.clock.monotonic());
  const current = world.find(kubelet.upstream?.name ?? '');
  const isSame = current?.plane?.apiServer.instance === kubelet.upstream?.instance;
  if (current !== undefined && isSame && serves(current)) return current;
  const ready = world.planes().filter((plane) => serves(plane) && kubelet.trust.includes(servingIssuer(plane)));
  kubelet.upstream = undefined;
  if (ready.length === 0) return undefined;
  const next = world.random(`${name}/upstream/${world.clock.monotonic()}`).pick(ready);
  kubelet.upstream = { name: next.name, instance: next.plane?.apiServer.instance ?? 0 };
  if (next.plane && kubelet.tokens?.instance !== kubelet.instance)
    kubelet.tokens = { instance: kubelet.instance, config: next.plane.apiServer.config, at: world.clock.now() };
  return next;
}

/** Creates the Node of a kubelet that joins the cluster. */
function register(world: World, { name, boot, bootId }: SimMachine): NodeState {
  world.trace(`${name} has a Node`);
  const [now, elapsed] = [world.clock.now(), world.clock.monotonic()];
  return newNode({ uid: `node-${name}-${boot}`, bootId, ready: 'False', now, elapsed });
}

function tellStatus(world: World, machine: SimMachine, node: NodeState): void {
  // A kubelet restart leaves the Node Ready. After a reboot, the Node is NotReady until the kubelet is healthy.
  const isHealthy = world.clock.monotonic() >= machine.kubelet.readyAt;
  const isNewBoot = node.bootId !== machine.bootId;
  if (isHealthy) tellReady(world, node, 'True');
  else if (isNewBoot) tellReady(world, node, 'False');
  if (isNewBoot) node.resourceVersion += 1;
  node.bootId = machine.bootId;
  if (isNewBoot || node.leaseAt - node.reportedAt >= REPORT_MS) node.reportedAt = node.leaseAt;
}

function tellReady(world: World, node: NodeState, ready: NodeState['ready']): void {
  if (node.ready === ready) return;
  node.ready = ready;
  node.readySince = world.clock.now();
  node.reportedAt = node.readySince;
}

function tellPods(world: World, machine: SimMachine): void {
  const { plane, podsReady } = machine;
  if (plane === undefined) return;
  const now = world.clock.monotonic();
  podsReady['kube-apiserver'] = isApiServerReady(world, machine);
  podsReady['kube-controller-manager'] = plane.controllerManager.isRunning && now >= plane.controllerManager.readyAt;
  podsReady['kube-scheduler'] = plane.scheduler.isRunning && now >= plane.scheduler.readyAt;
}
