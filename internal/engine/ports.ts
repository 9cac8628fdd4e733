import type { EvacuationStatus, OperationSpec, OperationStatus, TalosOperation } from '../../api/v1alpha1/index.ts';
import type { BundleReplacements, RotationRecord, SecretsBundle } from '../../pkg/bundle/index.ts';
import type { Clock } from '../../pkg/clock/index.ts';
import type { EtcdClient, EtcdOptions } from '../../pkg/etcd/index.ts';
import type { KubeClient, KubeClientOptions } from '../../pkg/kube/index.ts';
import type { CertificateAndKey, Fingerprint, TokenProbe } from '../../pkg/pki/index.ts';
import type {
  Identity,
  TalosMachine,
  TalosMachineOptions,
  TlsProbe,
  TlsProbeOptions,
  TrustdProbeOptions,
} from '../../pkg/talos/index.ts';
import type { Decision } from '../rotation/decision.ts';
import type { KeyExport } from '../rotation/keys/observation.ts';
import type { GoverningPolicy } from '../rotation/keys/pair.ts';
import type { StorageFindings } from '../rotation/keys/storage-work.ts';
import type { Observation } from '../rotation/observation.ts';
import type { AuditEntry, ClusterAccess, ClusterState, DocumentStore } from '../store/index.ts';
import type { OnActivity } from './activity.ts';
import type { JoinTools } from './join/tools.ts';
import type { KeyTools } from './keys/tools.ts';
import type { OwnPod } from './workloads/own-pod.ts';

/** What the evacuation hook answered, as the status keeps it. */
export type HookAnswer = NonNullable<EvacuationStatus['answer']>;

export type { AuditEntry, ClusterState };

/** One HTTPS request with a client certificate, for endpoints that refuse in HTTP and not in TLS. The server is not verified. */
export interface HttpsProbe {
  readonly address: string;
  readonly port: number;
  readonly proxy?: string | undefined;
  readonly path: string;
  readonly credentials: CertificateAndKey;
  readonly headers?: Readonly<Record<string, string>>;
}

/** How an HTTPS probe ended. */
export type HttpsOutcome =
  | { readonly kind: 'answered'; readonly status: number }
  | { readonly kind: 'untrusted-client'; readonly message: string }
  /**
   * The server responded, but the handshake failed for a reason that does not show whether it accepts our certificate.
   */
  | { readonly kind: 'failed'; readonly message: string }
  | { readonly kind: 'unreachable'; readonly message: string };

/** How to dial a node's Talos API. */
export type TalosRoute = Pick<
  TalosMachineOptions,
  'address' | 'servername' | 'node' | 'verifyName' | 'proxy' | 'proxySource'
>;

/** Every connection that the engine opens. Real sockets in the product, machines in memory in the simulator. */
export interface Connections {
  /** The Talos API of one machine. */
  talos(machine: Pick<TalosMachineOptions, 'name' | 'onCall'> & TalosRoute & Identity): TalosMachine;
  /** The Kubernetes API of one control plane. */
  kube(options: KubeClientOptions): KubeClient;
  /** The client port of one etcd member. */
  etcd(options: EtcdOptions): Promise<EtcdClient>;
  /** One raw TLS handshake, read to its end. */
  probeTls(options: TlsProbeOptions): Promise<TlsProbe>;
  probeHttps(probe: HttpsProbe): Promise<HttpsOutcome>;
  /** Whether a control plane's trustd accepts a token. */
  probeTrustd(options: TrustdProbeOptions): Promise<TokenProbe>;
  /** The pod from which the connections are made, if Ichor must not restart it. */
  readonly ownPod?: OwnPod | undefined;
}

/** The store as the engine uses it; each write is durable when its promise resolves. */
export interface EngineStore extends DocumentStore {
  /** The path of a cluster directory. */
  readonly directory?: string;
  /** The last known addresses of the cluster's nodes, from the talosconfig. */
  endpoints(): Promise<readonly string[]>;
  /** Explicit addresses and proxies, if the user set any. */
  access?(): Promise<ClusterAccess>;
  /** Whether the store is in the cluster that it describes. Known after `readState`. */
  isInside?(): boolean;
  /** Whether an owner's export holds the new CAs of the running rotation. Absent for a directory. */
  isCaRecordExported?(): Promise<boolean>;
  /** The exports of the key rotation's record. Absent for a directory. */
  readKeyExport?(): Promise<KeyExport>;
  /** The RotationPolicies that select the cluster. A directory has none. */
  policies?(): Promise<readonly GoverningPolicy[]>;
  /** The other registered clusters that can be listed. Only those in the same namespace have a name. */
  otherClusters?(): Promise<readonly { readonly name?: string; readonly store: EngineStore }[]>;
  readState(): Promise<ClusterState>;
  /** Writes the CA rotation record durably and reads it back to verify it. Never overwrites another operation's. */
  writeRecord(record: RotationRecord): Promise<void>;
  /** Removes the CA rotation record. Idempotent. */
  removeRecord(): Promise<void>;
  /**
   * Atomically writes new secrets to the bundle, and keeps a copy of the old bundle. Does nothing if the bundle already
   * has those secrets.
   */
  replaceBundle(expected: Fingerprint | string, replacements: BundleReplacements): Promise<void>;
  /** Archives or removes the replaced bundle. Idempotent. */
  settlePrevious(choice: OperationSpec['previousBundle']): Promise<void>;
  readOperation(name: string): Promise<TalosOperation | undefined>;
  listOperations(): Promise<readonly TalosOperation[]>;
  /**
   * Writes the status, annotations and finalizers if the resource version still matches, and returns the stored
   * operation. Errors: `StaleOperationError` if another writer changed it first.
   */
  updateOperation(operation: TalosOperation, change: OperationChange): Promise<TalosOperation>;
  appendAudit(entry: AuditEntry): Promise<void>;
  /** Rejects if this process has lost the store's lock. */
  checkLock(): Promise<void>;
  /** The fingerprints of the keys that the last export keeps outside the store. Only those may be pruned. */
  exportedKeys?(): Promise<readonly string[]>;
  /** The bundles that rotations have replaced. */
  readArchive?(): Promise<readonly SecretsBundle[]>;
}

/** What the engine may change of an operation. */
export interface OperationChange {
  readonly status?: OperationStatus;
  readonly finalizers?: readonly string[];
  /** `true` removes the hand-off annotation. */
  readonly dropHandoff?: boolean;
}

/** The engine's external dependencies. All of its I/O goes through these. */
export interface Ports {
  readonly clock: Clock;
  readonly connections: Connections;
  readonly store: EngineStore;
  /**
   * Runs the hook that moves a node's stored data elsewhere before its reboot. Absent if this process runs no hooks.
   */
  readonly evacuation?: EvacuationHook;
  /** Replaces the generators and renderers of a key rotation. */
  readonly keyTools?: KeyTools;
  readonly joinTools?: JoinTools;
  /**
   * Earlier bundles whose Talos CAs a repair trusts. Whoever holds such a CA can get the current keys, so only the CLI
   * sets this, for a user who can read those keys anyway.
   */
  readonly retired?: readonly SecretsBundle[];
  /**
   * Returns the operation with the options that apply now in place of its stored ones. The overrides are not stored.
   */
  readonly withOptions?: (operation: TalosOperation) => Promise<TalosOperation>;
  /**
   * Called before an action is recorded in the status and performed. If it throws, the run ends and neither happens.
   */
  readonly beforeEffect?: (observation: Observation, effect: string) => Promise<void>;
  /** Called when an action begins, for a display of the progress. */
  readonly onEffect?: (begun: {
    readonly decision: Decision;
    readonly observation: Observation;
    readonly operation: TalosOperation;
  }) => void;
  readonly onActivity?: OnActivity | undefined;
  /** What this process found in etcd when it planned the operation. */
  readonly planned?: StorageFindings | undefined;
  /** Called after an action is recorded in the status and audit log, just before it runs. Tests stop a process here. */
  readonly afterMark?: (effect: string) => Promise<void>;
}

/**
 * The storage evacuation hook, called around the reboot of a control plane. `evacuate` is called before the cordon.
 * `readmit` is called before the uncordon, once the node is back and etcd is healthy, and also when the rotation is
 * aborted. A call may be repeated at any time, even while a call from a killed process is still running.
 */
export interface EvacuationHook {
  /**
   * Returns within a bounded time. A hook that takes longer gives `NotYet` and is called again. A failure of the hook
   * never rejects the promise.
   */
  ask(call: HookCall): Promise<Omit<HookAnswer, 'at'>>;
}

/** One call to the evacuation hook. */
export interface HookCall {
  /** Absolute path. */
  readonly program: string;
  readonly call: 'evacuate' | 'readmit';
  /** The node's name in the rotation. */
  readonly machine: string;
  /** The address of the node's Talos API. */
  readonly address: string;
  /** Its Node in Kubernetes. */
  readonly node: string;
  /** Name of the operation. */
  readonly operation: string;
  /** Ends this call, in place of the signal that ends the process. */
  readonly signal?: AbortSignal | undefined;
}
