import { type MachineConfigView, readMachineConfig } from '../../pkg/machineconfig/index.ts';
import type { Certificate, Fingerprint } from '../../pkg/pki/index.ts';
import { type StorageKey, type StorageRule, storageKeysOf, storageRulesOf } from './encryption.ts';
import { lastToExpire } from './expiry.ts';
import type { Hardware } from './hardware.ts';
import { type Apid, joinOf, type LoadedJoin } from './join.ts';
import { SERVER_TLS_BOOTSTRAP } from './kubelet-serving.ts';
import { type Material, materialOf, type OtherInputs } from './material.ts';
import { rootCaFile } from './root-ca.ts';

/** A process on a node. `instance` increases each time it starts. */
export interface Running {
  instance: number;
  /** When this instance started; milliseconds since the epoch. */
  startedAt: number;
  isRunning: boolean;
  /** When the process becomes ready, in virtual milliseconds. Infinity while it is not running. */
  readyAt: number;
}

/** The kubelet, with the CAs that it loaded at startup and the certificates that it presents. */
export interface Kubelet extends Running {
  /** Whether Talos is about to start it. A kubelet that neither runs nor starts is dead. */
  isStarting?: boolean;
  trust: readonly Fingerprint[];
  /** The CA of the kubelet's client certificate, which survives reboots. Undefined while one is being requested. */
  clientIssuer: Fingerprint | undefined;
  /** The kubelet's self-signed serving certificate, in PEM. Only a lab creates one. */
  servingCertificate?: string;
  /** The CA that signed the kubelet's serving certificate. Undefined if that certificate is self-signed. */
  servingIssuer: Fingerprint | undefined;
  /** The config of the API server from which a kubelet process got its pods' tokens. Renewal by age is not modelled. */
  tokens?: { readonly instance: number; readonly config: string; readonly at: number };
  /** Whether Talos can read static pod status from this kubelet. */
  hasPodStatus: boolean;
  /**
   * The API server process that KubePrism connected this kubelet to. The kubelet stays with that process until it
   * exits, even if it refuses every request.
   */
  upstream: { readonly name: string; readonly instance: number } | undefined;
}

/** kube-apiserver. It loads its etcd CAs, keys and port at startup, and reloads its other files when they change. */
export interface ApiServer extends Running {
  /** Identifies the API server's pod by the start counter of its first process. Undefined while there is no pod. */
  pod: number | undefined;
  etcdPool: readonly Fingerprint[];
  /**
   * The start counter of the etcd process that this API server is connected to. Certificates are not verified again
   * while that connection is open.
   */
  etcdLink: number | undefined;
  /** The keys for encryption at rest. New values are encrypted with the first one. */
  storageKeys: readonly StorageKey[];
  /** The keys of `storageKeys`, grouped by the resources that they encrypt. */
  storageRules: readonly StorageRule[];
  /**
   * The encryption keys that Talos last wrote to disk, if it has done so since this process started. Applying the same
   * keys again does not cause a second restart.
   */
  dueKeys?: readonly StorageKey[] | undefined;
  /** The start counter (`instance`) of the last API server process that could list every Secret. */
  syncedInstance?: number;
  /** While Talos cannot update the API server's key files, the config from which they were last written. */
  staleKeyFiles?: string | undefined;
  /** The machine config that this API server started with. */
  config: string;
  /** The keys with which this API server signs and verifies service-account tokens. */
  tokenKeys: MachineConfigView['serviceAccount'];
  /** The port that this API server listens on. */
  port: number;
  /** Whether the API server is hung: it accepts connections but never responds, until it is restarted or unfrozen. */
  isFrozen: boolean;
}

/** kube-controller-manager. It loads the PEM text that it publishes in `kube-root-ca.crt` at startup. */
export interface ControllerManager extends Running {
  rootCa: string | undefined;
}

/** etcd. It loads its trusted CAs at startup, and its own certificates at every handshake. */
export interface EtcdProcess extends Running {
  pool: readonly Fingerprint[];
  /** The trusted CA that expires last. When it expires, the simulator also drops etcd's open connections. */
  lastToExpire: Certificate | undefined;
  /** The image, arguments and subnets that etcd started with. Undefined in simulations where only CAs change. */
  startedWith: string | undefined;
}

/** Which static pods Talos replaces. */
export type StaticPods = 'all' | 'kube-apiserver';

/** The processes and state that only a control plane has. */
export interface Plane {
  readonly apiServer: ApiServer;
  readonly controllerManager: ControllerManager;
  readonly scheduler: Running;
  readonly etcd: EtcdProcess;
  /** The CA that signed etcd's certificates and kube-apiserver's etcd client certificate. */
  etcdLeaf: Fingerprint;
  /** The etcd member ID in the data directory. Undefined while the directory is empty. */
  memberId: string | undefined;
  /** The static pods whose restart is already scheduled. */
  podsDue: StaticPods | false;
}

/** The Node of a machine, as its kubelet and others wrote it. */
export interface NodeState {
  uid: string;
  bootId: string;
  ready: 'True' | 'False' | 'Unknown';
  leaseAt: number;
  /** When the kubelet last renewed its Lease, on the simulation's monotonic clock. `leaseAt` is the wall-clock time. */
  beatAt: number;
  unschedulable: boolean;
  /** Whether someone other than Ichor wants the Node cordoned. No API exposes this. */
  isCordonForeign: boolean;
  annotations: Record<string, string>;
  /** The labels that clients added. The kubelet's own labels are derived from the node. */
  labels: Readonly<Record<string, string>>;
  taints: readonly { readonly key: string; readonly value?: string; readonly effect: string }[];
  /** When the kubelet last wrote the status. It does so on every change, and every five minutes. */
  reportedAt: number;
  /** When `ready` last changed. */
  readySince: number;
  resourceVersion: number;
  createdAt: number;
}

/** What a config can stop. Without `etcd-client`, etcd runs, but Talos's calls to it and its health check fail. */
export type Stoppable = 'etcd' | 'etcd-client' | 'kube-apiserver' | 'kubelet';

/** One machine of a simulated cluster. */
export interface SimMachine {
  readonly name: string;
  readonly address: string;
  readonly role: 'controlplane' | 'worker';
  /** The node's Talos version, such as `1.14.1`. */
  version: string;
  boot: number;
  bootId: string;
  /** When the Talos API came up in this boot, in milliseconds since the epoch. */
  upSince: number;
  /** Whether the node's Talos API responds. */
  isUp: boolean;
  /** Whether the node is running but unreachable. */
  isCutOff: boolean;
  /** A reboot is under way. */
  isRebooting: boolean;
  config: string;
  persistent: string;
  /** The config that the node was created with. */
  readonly born: string;
  /** Whether the node's STATE partition is full, so that nothing can be written to it. */
  isStateFull: boolean;
  readonly hardware: Hardware;
  /** What cannot run with the node's config; see `bad-config.ts`. */
  stoppedByConfig?: Stoppable | undefined;
  /** Called when Talos has loaded a config, after an apply or at boot. */
  onConfigLoaded?: () => void;
  /** How far the node's clock is ahead of the true time. Negative if it is behind. */
  clockAheadMs: number;
  /** The virtual time from which apid's certificate is valid: the time of signing, by the signer's clock. */
  apiValidFrom: number;
  /** Cancels the pending rollback of a config applied in try mode. Undefined if there is none. */
  endTrial: (() => void) | undefined;
  view: MachineConfigView;
  /** The CAs that the node's Talos controllers have loaded from its config. */
  taken: Material;
  /** The config fields other than CAs that Talos has loaded. Undefined in simulations where only CAs change. */
  others: OtherInputs | undefined;
  /** The issuer of apid's certificate, and the CAs that apid accepts. A worker gets both from trustd. */
  api: { issuer: Fingerprint; accepted: readonly Certificate[] };
  readonly apid: Apid;
  join: LoadedJoin;
  /** The virtual time from which the node's KubeSpan tunnels work. */
  meshJoinedAt: number;
  /** The versions of the node's Talos resources, by type. They are reset at every boot. */
  readonly versions: Map<string, bigint>;
  /** When a resource last changed in this boot, by type. Kept only where Ichor compares it with a process's start. */
  readonly updatedAt: Map<string, number>;
  /** A counter that increases whenever the version of any Talos resource on this node changes. */
  revision: number;
  readonly kubelet: Kubelet;
  /** Whether the kubelet runs without registering a Node (`skipNodeRegistration`). */
  readonly isStandalone: boolean;
  readonly plane: Plane | undefined;
  node: NodeState | undefined;
  /** The readiness of each static pod, as the kubelet last reported it. */
  podsReady: Record<string, boolean>;
}

/** Minor version of Talos 1. */
export function minorOf(machine: Pick<SimMachine, 'version'>): number {
  return Number(machine.version.split('.')[1] ?? '0');
}

/** The inputs for creating a simulated node. */
export interface MachineSeed {
  readonly name: string;
  readonly address: string;
  readonly role: 'controlplane' | 'worker';
  readonly version: string;
  readonly config: string;
  readonly now: number;
  /** When the node is created, in virtual milliseconds since the simulation started. */
  readonly elapsed: number;
  readonly uid: string;
  /** The node's position in order of creation. It keeps boot and process numbers distinct between nodes. */
  readonly number: number;
  /** Whether the machine joins with an empty disk, and so has no Node, kubelet certificate or etcd member. */
  readonly isNew: boolean;
  /** Whether the kubelet runs only static pods and does not register a Node. */
  readonly isStandalone: boolean;
}

/** Each added node starts its boot and process counters at its own multiple of this, to keep them distinct. */
const APART = 1_000;

/** Creates a node. An existing node is already running with its config loaded, and a new one has yet to boot. */
export function createMachine(seed: MachineSeed): SimMachine {
  const { name, config, role, now, isNew } = seed;
  const view = viewOf(config, name);
  const taken = materialOf(view, minorOf(seed));
  const first = isNew ? seed.number * APART : 1;
  const running = (): Running => ({ instance: first, startedAt: now, isRunning: true, readyAt: 0 });
  const kubernetes = view.kubernetes.issuing ?? taken.kubelet[0];
  const talos = taken.talos.accepted.at(-1);
  if (kubernetes === undefined || talos === undefined) throw new Error(`${name} trusts nothing`);
  const etcdPool = (taken.etcd?.bundle ?? []).map((each) => each.fingerprint);
  return {
    name,
    address: seed.address,
    role,
    version: seed.version,
    boot: first,
    bootId: bootIdOf(name, first, seed.uid),
    upSince: now,
    isUp: true,
    isCutOff: false,
    isRebooting: false,
    config,
    persistent: config,
    born: config,
    isStateFull: false,
    hardware: {},
    clockAheadMs: 0,
    apiValidFrom: 0,
    endTrial: undefined,
    view,
    taken,
    others: undefined,
    api: { issuer: talos.fingerprint, accepted: taken.talos.accepted },
    apid: { restarts: 0, restartedAt: undefined, state: 'serving', failsToRestart: false },
    join: joinOf(config),
    meshJoinedAt: Number.NEGATIVE_INFINITY,
    versions: new Map(),
    updatedAt: new Map(),
    revision: 0,
    kubelet: {
      ...running(),
      trust: taken.kubelet.map((each) => each.fingerprint),
      clientIssuer: isNew ? undefined : kubernetes.fingerprint,
      servingIssuer: !isNew && config.includes(SERVER_TLS_BOOTSTRAP) ? kubernetes.fingerprint : undefined,
      hasPodStatus: true,
      upstream: undefined,
    },
    plane:
      role === 'worker'
        ? undefined
        : {
            apiServer: {
              ...running(),
              pod: 1,
              etcdPool,
              etcdLink: 1,
              storageKeys: storageKeysOf(config),
              storageRules: storageRulesOf(config),
              config,
              tokenKeys: view.serviceAccount,
              port: taken.apiServerPort ?? 0,
              isFrozen: false,
            },
            controllerManager: { ...running(), rootCa: rootCaFile(seed.version, taken) },
            scheduler: running(),
            etcd: {
              ...running(),
              pool: etcdPool,
              lastToExpire: lastToExpire(taken.etcd?.bundle ?? []),
              startedWith: undefined,
            },
            etcdLeaf: etcdPool[0] ?? ('' as Fingerprint),
            memberId: undefined,
            podsDue: false,
          },
    isStandalone: seed.isStandalone,
    node:
      isNew || seed.isStandalone
        ? undefined
        : newNode({ ...seed, bootId: bootIdOf(name, first, seed.uid), ready: 'True' }),
    podsReady:
      role === 'worker' ? {} : { 'kube-apiserver': true, 'kube-controller-manager': true, 'kube-scheduler': true },
  };
}

/** A Node as its kubelet registers it. */
export function newNode(
  facts: Pick<NodeState, 'uid' | 'bootId' | 'ready'> & Pick<MachineSeed, 'now' | 'elapsed'>,
): NodeState {
  const { uid, bootId, ready, now, elapsed } = facts;
  return {
    uid,
    bootId,
    ready,
    leaseAt: now,
    beatAt: elapsed,
    unschedulable: false,
    isCordonForeign: false,
    annotations: {},
    labels: {},
    taints: [],
    reportedAt: now,
    readySince: now,
    resourceVersion: 1,
    createdAt: now,
  };
}

const views = new Map<string, MachineConfigView>();

/** Parses a config. Results are cached, because most simulated nodes have the same configs. */
export function viewOf(config: string, where: string): MachineConfigView {
  const known = views.get(config);
  if (known !== undefined) return known;
  const view = readMachineConfig(config, where);
  if (views.size > 2_000) views.clear();
  views.set(config, view);
  return view;
}

/** A boot ID in the kernel's format, derived from the node and its boot number. */
export function bootIdOf(name: string, boot: number, uid: string): string {
  const hex = Buffer.from(`${name}${uid}`).toString('hex').padEnd(20, '0').slice(0, 20);
  return `${boot.toString(16).padStart(8, '0')}-${hex.slice(0, 4)}-4${hex.slice(4, 7)}-8${hex.slice(7, 10)}-${hex.slice(8, 20)}`;
}

/** Increments the versions of Talos resources. */
export function bump(machine: SimMachine, ...types: readonly string[]): void {
  machine.revision += 1;
  for (const type of types) machine.versions.set(type, (machine.versions.get(type) ?? 1n) + 1n);
}
