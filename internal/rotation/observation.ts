import type { CaTarget, OperationStage, TalosOperation, Target } from '../../api/v1alpha1/index.ts';
import type { Guests } from '../../pkg/machineconfig/guests.ts';
import type { Certificate, Fingerprint } from '../../pkg/pki/index.ts';
import type { ClientObservation } from './clients/observation.ts';
import type { JoinObservation, NodeJoin } from './join/observation.ts';
import type { StrayNode } from './membership/participation.ts';
import type { RebootRisks, SavedConfigReading } from './node-disk.ts';
import type { RebootObservation } from './reboot/model.ts';
import type { RepairObservation } from './repair/model.ts';
import type { SourceReading } from './source/model.ts';
import type { UpgraderReading } from './upgraders/model.ts';
import type { StaleWorkload } from './workloads/model.ts';

/**
 * A value that was read, or the reason why it could not be read. An unreadable value counts as unknown, never as done
 * or pending.
 */
export type Reading<T> =
  | { readonly known: true; readonly value: T }
  | {
      readonly known: false;
      readonly why: UnknownWhy;
      readonly message: string;
      readonly blamesClock?: ClockBlame;
      /** A slow host or network times out as a node that is off does. */
      readonly timedOut?: true;
    };

/** Why a value could not be read. Each cause calls for a different action from the user. */
export type UnknownWhy = 'unreachable' | 'untrusted' | 'maintenance' | 'failed';

/** Whether a wrong clock is the cause. A certificate may also really have expired. */
type ClockBlame = 'certainly' | 'possibly';

/** The stage of a machine's config for one target. */
export type ConfigStanding =
  | { readonly stage: 'Before' | 'Accepting' | 'Issuing' | 'Dropping' }
  | { readonly stage: 'NotConcerned' }
  | { readonly stage: 'Foreign'; readonly why: string };

/** Old and new certificate authority of one target; certificates only, no keys. */
export interface TargetMaterial {
  readonly old: Certificate;
  readonly new: Certificate;
  /** The nodes that accepted the new CA before the rotation started. An abort leaves it on them. */
  readonly acceptedBy?: readonly string[];
}

/** The PKI that a node runs with, as fingerprints from its Talos resources, in the order of those resources. */
export interface PkiReading {
  /** The join tokens that trustd and the kubelet have loaded. Talos keeps them in the resources of the CAs. */
  readonly talosToken?: Fingerprint;
  readonly bootstrapToken?: Fingerprint;
  readonly talosIssuing?: Fingerprint;
  /** What its apid accepts as client certificates. */
  readonly talosAccepted: readonly Fingerprint[];
  /**
   * The CAs that the node accepts according to its own config (`OSRootSecrets`). A worker's apid instead accepts the
   * CAs from the trustd that it last asked, whether or not the worker has this stage's config
   * (docs/development/talos-observed.md).
   */
  readonly talosRootAccepted: readonly Fingerprint[];
  /** The CA that signed the certificate apid serves. */
  readonly apidIssuer?: Fingerprint;
  readonly kubernetesIssuing?: Fingerprint;
  readonly kubernetesAccepted: readonly Fingerprint[];
  /** What its kubelet trusts. */
  readonly kubeletAccepted: readonly Fingerprint[];
  readonly aggregatorIssuing?: Fingerprint;
  readonly aggregatorAccepted: readonly Fingerprint[];
  /** The certificates in etcd's trust file, in order. */
  readonly etcdTrusted: readonly Fingerprint[];
  /** From Talos 1.15: the trusted certificates that come from the accepted list of EtcdCAConfig. */
  readonly etcdListed?: readonly Fingerprint[];
  /** The CA that signed etcd's server and peer leaf certificates; absent where they differ or neither CA signed them. */
  readonly etcdLeafIssuer?: Fingerprint;
}

/** What a node's Talos does by itself when its etcd CAs change. */
export interface EtcdRestartReading {
  /** Its controllers have not caught up with the CAs in its config, so a restart of etcd may still come. */
  readonly isDue: boolean;
  readonly restartsApiServer: boolean;
  /** The fingerprints for etcd's files, its service and kube-apiserver's files are all those of the configured CAs. */
  readonly isConfirmed?: true;
}

/** What shows that a control plane has loaded its etcd CAs. Times are by its own clock, in ms since the epoch. */
export interface EtcdLoadedReading {
  /** When Talos took the etcd CAs from the config. */
  readonly casAt: number | undefined;
  readonly apiServerFilesAt: number | undefined;
  /** When the running kube-apiserver started. Absent until the kubelet has reported that container. */
  readonly apiServerStartedAt: number | undefined;
  /** What etcd's client port answers to a certificate of each CA. The old one is tried only once it is dropped. */
  readonly newCa: 'accepted' | 'refused';
  readonly oldCa: 'accepted' | 'refused' | undefined;
}

/** etcd as one machine sees it. Member IDs are sixteen hexadecimal digits. */
export interface EtcdReading {
  readonly memberId: string;
  /** The addresses that this member advertises. With `advertisedSubnets` it listens only there. */
  readonly addresses?: readonly string[];
  /** `undefined` if this member sees no leader. */
  readonly leaderId: string | undefined;
  readonly members: readonly { readonly id: string; readonly name: string; readonly learner: boolean }[];
  readonly alarms: readonly string[];
  /** The size of this member's database. */
  readonly size?: { readonly bytes: number; readonly inUseBytes: number };
}

/** State of one Talos service. */
export interface ServiceReading {
  readonly running: boolean;
  readonly healthy: boolean;
  /** When the service started, in ms since the epoch by the node's clock. Absent if its events no longer show that. */
  readonly startedAt?: number;
}

/** The cluster's name and Kubernetes endpoint in a machine config. */
export interface ClusterNames {
  readonly clusterName: string | undefined;
  readonly endpoint: string | undefined;
}

/** Everything that was read from one node's Talos API. */
export interface TalosReading extends SavedConfigReading {
  /** For example `1.14.1`. */
  readonly version: string;
  readonly bootId: string;
  /** SHA-256 of the configuration's bytes. */
  readonly configDigest: string;
  readonly standing: Readonly<Record<CaTarget, ConfigStanding>>;
  /** Why the node's config cannot be rendered, with the field and line. Absent if it can be. */
  readonly unfit?: string;
  /** Its config gives it the other role than the label of its Node does. */
  readonly hasOtherRole?: true;
  /** The kube-apiserver port in the node's config. Control planes only. */
  readonly apiServerPort?: number;
  readonly pki: PkiReading;
  readonly kubelet: ServiceReading;
  /** When Talos started, by the node's own clock. */
  readonly bootedAt?: number | undefined;
  /** When its apid process started, by its own clock. */
  readonly apidStartedAt?: number;
  /** The kubelet uses serverTLSBootstrap, has dropped the old CA, and has no serving certificate from the new one. */
  readonly lacksServingCertificate?: true;
  /** The state of the etcd service. Control planes only. */
  readonly etcdService?: ServiceReading;
  /** The state of Talos's own restart of etcd after a CA change. Only on control planes from Talos 1.15. */
  readonly etcdRestart?: EtcdRestartReading;
  readonly etcd?: Reading<EtcdReading>;
  /**
   * The container IDs of the running kube-apiservers. Control planes only. There are two while the previous one is
   * still shutting down: it answers on the port, and the new one fails to start (`talos-observed`).
   */
  readonly apiServers?: readonly string[];
  /** UIDs of the kube-apiserver pods that have a sandbox, if Talos reports them. */
  readonly apiServerPods?: readonly string[];
  /** The `shutdown-delay-duration` of kube-apiserver, if the config sets one. */
  readonly shutdownDelayMs?: number;
  /** The node's Talos virtual IPs. Absent unless it is a control plane whose config has one. */
  readonly virtualIp?: VirtualIpReading;
  /** Control planes only. */
  readonly cluster?: ClusterNames;
  /** The cluster endpoint is this control plane's own address or name. */
  readonly isClusterEndpoint?: true;
  /** Its config makes the kubelet request its serving certificate from the cluster. */
  readonly usesServerTlsBootstrap?: true;
  /** Its config gives pods access to the Talos API, so a control plane runs Talos's ServiceAccount controller. */
  readonly podsHaveTalosAccess?: true;
  readonly guests?: Guests;
}

/** The Talos virtual IPs of one control plane. */
export interface VirtualIpReading {
  readonly configured: readonly string[];
  readonly held: readonly string[];
  /**
   * Talos gives up a virtual IP when it discards the static pod status. If the node has no such status, a kubelet
   * restart does not move the address.
   */
  readonly isPinned: boolean;
  readonly usesCloudApi: boolean;
}

/** The Node object of a machine. */
export interface NodeReading {
  readonly name: string;
  readonly uid: string;
  /** Whether the Node is Ready, with a heartbeat more recent than the time that it takes to detect a lost node. */
  readonly ready: boolean;
  readonly readyMessage: string;
  readonly kubeletVersion?: string;
  readonly bootId: string;
  /**
   * How far the node's clock is ahead of this host's, in ms; negative if it is behind. It comes from the kubelet's
   * Lease and is accurate to about ten seconds. It is 0 until the Lease is seen to change, unless the Lease's time is
   * in the future.
   */
  readonly clockAheadMs: number;
  readonly cordoned: boolean;
  readonly cordonedByUs: boolean;
}

/** Health of the kube-apiserver on one node. */
export interface ApiServerReading {
  readonly ready: boolean;
  readonly message: string;
  /** This host has no route to the API server, so this result comes from what the node and the cluster report. */
  readonly indirect?: boolean;
  /** How long this process has seen it ready. Set only if a control plane is the cluster endpoint. */
  readonly readyForMs?: number;
}

/** One machine of the cluster. */
export interface MachineObservation {
  /** Name of its Node, or its host name where it has none. */
  readonly name: string;
  readonly address: string;
  readonly role: 'controlplane' | 'worker';
  /** The control plane or endpoint that forwards its Talos API calls; absent on a direct route. */
  readonly via?: string;
  readonly talos: Reading<TalosReading>;
  /** `/readyz` of the kube-apiserver on this machine, over a new connection; control planes only. */
  readonly apiServer?: Reading<ApiServerReading>;
  /** The machine's Node object. `value` is absent if it has none. */
  readonly node: Reading<NodeReading | undefined>;
  /** What could go wrong in a reboot. Read only for control planes, in an operation that reboots them. */
  readonly rebootRisks?: Reading<RebootRisks>;
  /** The node's join secrets. Read only if the operation replaces one. */
  readonly join?: Reading<NodeJoin>;
  /**
   * The CAs of the certificates that etcd serves on 2379 and 2380 over new connections. Read when they determine
   * whether a reboot is needed.
   */
  readonly etcdServed?: Reading<{ readonly client: Fingerprint | undefined; readonly peer: Fingerprint | undefined }>;
  /** Read while it can spare the node its reboot. */
  readonly etcdLoaded?: Reading<EtcdLoadedReading>;
  /** This host cannot probe its etcd. Tried only before the start, on a node whose Talos restarts etcd. */
  readonly isEtcdClosed?: true;
}

/** A machine that discovery lists but that has no Node. */
export interface UnlistedMachine {
  readonly name: string;
  /** The address at which the machine answers, or else all the addresses that were tried. */
  readonly address: string;
  /** Whether a machine of this cluster answers there; one that was lost stays in discovery for half an hour. */
  readonly answers: boolean;
}

/** Cluster-wide state from the Kubernetes API. Each field is read only when the operation needs it. */
export interface KubernetesObservation {
  /** The ConfigMap from which extension API servers learn whom to trust. */
  readonly authentication?: Reading<AuthenticationReading>;
  /** Namespaces whose kube-root-ca.crt lacks the new CA. */
  readonly rootCa?: Reading<{ readonly total: number; readonly stale: readonly string[] }>;
  readonly rootCaBundle?: Reading<RootCaBundleReading>;
  /** Unsigned requests for kubelet serving certificates; read only while a kubelet lacks one. */
  readonly servingRequests?: Reading<readonly ServingRequest[]>;
  /** Owners of pods that started before the new root CA was published, e.g. `default/Deployment/web`. */
  readonly stalePods?: Reading<readonly StaleWorkload[]>;
  /** Secrets with which programs in the cluster call the Talos API. */
  readonly talosAccess?: Reading<readonly TalosAccessReading[]>;
  /**
   * The node whose kube-controller-manager is the leader, and so signs kubelet certificates. The value is absent if no
   * listed node leads.
   */
  readonly controllerManager?: Reading<string | undefined>;
  /** The pods that remain on the control plane that is being drained, and what blocks their eviction. */
  readonly draining?: Reading<
    readonly { readonly pod: string; readonly createdAt?: number; readonly heldBy?: string }[]
  >;
  /** Control plane pods that are not Ready, e.g. `kube-scheduler-cp1`. */
  readonly unreadyControlPlanePods?: Reading<readonly string[]>;
}

/** A CertificateSigningRequest for a kubelet's serving certificate. */
export interface ServingRequest {
  readonly node: string;
  readonly name: string;
  readonly state: string;
  /** When the request was created, in ms since the epoch, accurate to a second. */
  readonly createdAt: number;
}

/** The state of the root CA bundle in the cluster. */
export interface RootCaBundleReading {
  /** The admission policy that keeps kube-controller-manager from reverting the bundle. */
  readonly policy: 'present' | 'partial' | 'absent' | 'unsupported';
  /** Namespaces without this stage's bundle. */
  readonly missing: readonly string[];
  /** Namespaces whose ConfigMap is marked as a bundle, by this rotation or an earlier one. */
  readonly marked: readonly string[];
  /** Since when each namespace has held this stage's bundle, ms since the epoch. */
  readonly since: ReadonlyMap<string, number>;
  /** Namespaces that have the old CA. */
  readonly withOld: readonly string[];
  /** The resourceVersion of the ConfigMap in kube-system, which changes whenever a controller manager rewrites them. */
  readonly version?: string | undefined;
  /** The certificates in each namespace. */
  readonly contents: ReadonlyMap<string, readonly Certificate[]>;
}

/** One `talos.dev` ServiceAccount: who signed the certificate in its Secret. */
export interface TalosAccessReading {
  /** `namespace/name` */
  readonly name: string;
  /** Absent where there is no certificate, or neither CA of the rotation signed it. */
  readonly issuer?: Fingerprint;
  /** Pods that mount the Secret. */
  readonly pods: readonly string[];
}

/** The CAs in the extension-apiserver-authentication ConfigMap, if it exists. */
export type AuthenticationReading =
  | { readonly present: false }
  | {
      readonly present: true;
      readonly uid: string;
      readonly requestheader: readonly Fingerprint[];
      readonly client: readonly Fingerprint[];
    };

export type { StaleWorkload };

/** The outcome of trying one old credential at one endpoint. */
export interface RefusalProof {
  readonly target?: Target;
  /** For example `talos client certificate at 10.0.0.1:50000`. */
  readonly what: string;
  /** Where it was tried, such as `apid of cp1 (10.0.0.1:50000)`. */
  readonly where: string;
  /** The name of the check in a short list, such as `apid of cp1`. */
  readonly label: string;
  /**
   * How the endpoint responded. `unreachable`: no connection. `indirect`: no connection, but the node reports that the
   * old secret is gone.
   */
  readonly outcome: 'refused' | 'accepted' | 'unreachable' | 'indirect' | 'unknown';
  readonly message: string;
}

/** What the store holds besides the operation. */
export interface StoreObservation {
  /** `undefined` until the new certificate authorities are stored; the keys present are the targets. */
  readonly material: Readonly<Partial<Record<CaTarget, TargetMaterial>>> | undefined;
  /**
   * The UID of the operation that stored these CAs, if that was another one. It was removed by force and left its
   * record.
   */
  readonly adoptedFrom?: string;
  /** Fingerprints of the secrets that a lost rotation left on the nodes. A node that uses one counts as unchanged. */
  readonly strays?: readonly string[];
  /** The targets of a lost rotation that have not been rotated since. */
  readonly lostTargets?: readonly Target[];
  /** Whether the bundle holds the new material of every target already. */
  readonly bundleReplaced: boolean;
  /** The problems that the checks found in the old and new CAs, one sentence each. */
  readonly problems: readonly string[];
  /** Other operations of this cluster that are under way. */
  readonly otherOperations: readonly string[];
}

/** What is known of a new Kubernetes CA of the controller's own cluster. */
export interface OwnCa {
  /** Whether an owner's export holds it. A policy's export does not count, because it is inside the cluster. */
  readonly isExported: boolean;
}

/** One immutable snapshot of the cluster. The result of `decide` depends on nothing else. */
export interface Observation extends ClientObservation {
  /** When it was completed, milliseconds since the epoch. */
  readonly now: number;
  /** How far the wall clock is ahead of `now`, as after the host has slept; see `wallTime`. */
  readonly aheadMs?: number | undefined;
  /** When this process first observed the operation, by the same clock as `now`. It has measured no earlier time. */
  readonly watchedSince: number;
  /** The possible clock error: how much older than it really is a time stored by an earlier process may appear. */
  readonly clockErrorMs?: number;
  readonly operation: TalosOperation;
  readonly store: StoreObservation;
  /** Control planes first, each group sorted by name. */
  readonly machines: readonly MachineObservation[];
  /** Why the list of machines is not known to be complete; absent where it is. */
  readonly machinesIncomplete?: string;
  /** Set if a wrong clock is why the list of machines may be incomplete. */
  readonly clocksDiffer?: true;
  /** Set if the call for that list timed out. */
  readonly listTimedOut?: true;
  /** Node objects that have no machine of their own. Those that block the operation also make the list incomplete. */
  readonly strayNodes?: readonly StrayNode[];
  /** If no Node was ever listed: the machines at the endpoints. They only explain why, and no action follows from them. */
  readonly endpoints?: readonly MachineObservation[];
  /** If `machines` has only the control planes: the other nodes that may be control planes without the label. */
  readonly unlabelled?: readonly MachineObservation[];
  /**
   * The machines that discovery lists but that have no Node. Unknown if discovery does not even list the known
   * machines.
   */
  readonly unlisted?: Reading<readonly UnlistedMachine[]>;
  readonly kubernetes: KubernetesObservation;
  /** Read only at the hand-off. */
  readonly ownCa?: OwnCa | undefined;
  readonly join?: JoinObservation;
  readonly reboot?: RebootObservation;
  readonly repair?: RepairObservation;
  /** The bundle to rotate to. Read in Pending only. */
  readonly source?: Reading<SourceReading>;
  /** Set in a plan if another operation has changed nodes and must end before this one starts. */
  readonly isBehind?: boolean;
  /** The controllers that upgrade nodes by themselves. Absent if the cluster has none. */
  readonly upgraders?: readonly UpgraderReading[];
  /** The results of trying the old credentials at each endpoint. Read in Finalizing only. */
  readonly refusals?: readonly RefusalProof[];
}

/** Which expensive reads the next observation of the cluster must include. */
export interface Needs {
  readonly etcdServed: boolean;
  /** The nodes that have this stage's config, and may be spared their reboot. */
  readonly etcdLoaded?: readonly string[];
  /** Whether to find out on which nodes etcd can be probed. */
  readonly etcdPorts?: true;
  readonly rebootRisks: boolean;
  readonly authentication: boolean;
  readonly rootCa: boolean;
  readonly rootCaBundle: boolean;
  readonly stalePods: boolean;
  readonly talosAccess: boolean;
  readonly controllerManager: boolean;
  readonly unlisted: boolean;
  /** Name of the control plane whose pods are to be listed. */
  readonly draining: string | undefined;
  readonly controlPlanePods: boolean;
  readonly refusals: boolean;
}

/** None of the expensive parts. */
export const NO_NEEDS: Needs = {
  etcdServed: false,
  rebootRisks: false,
  authentication: false,
  rootCa: false,
  rootCaBundle: false,
  stalePods: false,
  talosAccess: false,
  controllerManager: false,
  unlisted: false,
  draining: undefined,
  controlPlanePods: false,
  refusals: false,
};

/** The config stages in order, for comparing the progress of nodes. */
export const CONFIG_STAGES = ['Before', 'Accepting', 'Issuing', 'Dropping'] as const;

/** The config that a node should have in this stage of the rotation. */
export function configStageOf(stage: OperationStage): (typeof CONFIG_STAGES)[number] {
  switch (stage) {
    case 'Pending':
      return 'Before';
    case 'Accepting':
    case 'AwaitingCredentials':
      return 'Accepting';
    case 'Rewriting':
    case 'Issuing':
      return 'Issuing';
    case 'Dropping':
    case 'Finalizing':
    case 'Done':
      return 'Dropping';
  }
}
