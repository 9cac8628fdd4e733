import type { Target } from '../../api/v1alpha1/index.ts';
import type { SecretsBundle } from '../../pkg/bundle/index.ts';

/** One machine of the cluster. */
export interface Machine {
  readonly name: string;
  readonly address: string;
  readonly role: 'controlplane' | 'worker';
  /** The node's Talos version, such as `v1.14.1`, or `unknown` if the node did not respond. */
  readonly talos: string;
  readonly kubelet: string;
}

/** A Node as Kubernetes lists it now. */
export interface NodeNow {
  readonly name: string;
  readonly ready: boolean;
  readonly cordoned: boolean;
}

/**
 * A node's etcd PKI: the fingerprints of its trusted CAs in order, and whether the first one signed its certificate.
 */
export interface EtcdPki {
  readonly trusted: readonly string[];
  readonly leafByFirst: boolean;
}

/** An aggregated API, which an extension server provides. */
export interface ExtensionApi {
  readonly name: string;
  readonly available: boolean;
  readonly message: string;
}

/** The result of trying to use one secret against one server. */
export interface SecretTrial {
  readonly target: Target;
  /** The server that the secret was tried against, such as `apid on w1`. */
  readonly where: string;
  readonly outcome: 'works' | 'refused' | 'unknown';
}

/** The bundle whose secrets are tried against the cluster's servers, and the bundle that the cluster uses now. */
export interface Bundles {
  readonly tried: SecretsBundle;
  readonly current: SecretsBundle;
  /** The secrets to try. */
  readonly targets: readonly Target[];
}

/**
 * The cluster queries, and the few writes, that `ichor cluster verify` makes. A method with a `machine` argument
 * queries that node. Every method throws if it gets no response, and none retries.
 */
export interface Readings {
  nodes(): Promise<readonly NodeNow[]>;
  /** Whether the API server on this control plane answers `/readyz` over a new connection. */
  apiServerReady(machine: Machine): Promise<boolean>;
  bootId(machine: Machine): Promise<string>;
  /** Member IDs as the etcd of this machine lists them. */
  etcdMembers(machine: Machine): Promise<readonly string[]>;
  /** Whether the etcd of this machine runs, knows a leader and reports no error, and whether no alarm is set. */
  etcdHealthy(machine: Machine): Promise<boolean>;
  /** Fingerprints in `/system/secrets/etcd/ca.crt`, in order. */
  etcdTrustFile(machine: Machine): Promise<readonly string[]>;
  etcdPki(machine: Machine): Promise<EtcdPki>;
  /** Gives a snapshot of this machine's etcd, in chunks, to `use`. It holds every Secret of the cluster. */
  etcdSnapshot<T>(machine: Machine, use: (chunks: AsyncIterable<Uint8Array>) => Promise<T>): Promise<T>;
  /** Fingerprints in `requestheader-client-ca-file` of extension-apiserver-authentication. */
  requestHeaderCas(): Promise<readonly string[]>;
  extensionApis(): Promise<readonly ExtensionApi[]>;
  /** The number of nodes in the metrics API (`kubectl top nodes`), or `undefined` if that API is not installed. */
  nodeMetrics(): Promise<number | undefined>;
  trySecrets(machine: Machine, bundles: Bundles): Promise<readonly SecretTrial[]>;
  createConfigMap(name: string, value: string): Promise<void>;
  readConfigMap(name: string): Promise<string | undefined>;
  deleteConfigMap(name: string): Promise<void>;
}
