/** The range of Talos 1.x minor versions in `TALOS_FEATURES`. */
export const TALOS_MINORS = { oldest: 9, known: 15 } as const;

/** The first and last minor versions of Talos 1 that have a feature. */
interface Span {
  readonly since?: number;
  /** The first patch release of the minor version `since` that has the feature. */
  readonly patch?: number;
  readonly until?: number;
}

const ALL: Span = {};

/**
 * Every call, resource and behaviour of Talos that Ichor relies on, by version. A field has a row only if it was added
 * after its resource. Ichor, the simulator and the lab all use this table (docs/development/talos-observed.md).
 */
export const TALOS_FEATURES = {
  // Talos API calls
  ApplyConfiguration: ALL,
  Certificate: ALL,
  Containers: ALL,
  Copy: ALL,
  EtcdAlarmList: ALL,
  EtcdDefragment: ALL,
  EtcdForfeitLeadership: ALL,
  EtcdMemberList: ALL,
  EtcdRemoveMemberByID: ALL,
  EtcdSnapshot: ALL,
  EtcdStatus: ALL,
  Events: ALL,
  GenerateClientConfiguration: ALL,
  Get: ALL,
  Kubeconfig: ALL,
  List: ALL,
  Logs: ALL,
  Processes: ALL,
  Read: ALL,
  Reboot: ALL,
  Restart: ALL,
  ServiceList: ALL,
  ServiceRestart: ALL,
  SystemStat: ALL,
  TimeCheck: ALL,
  Version: ALL,
  Watch: ALL,

  // COSI resource types
  'AddressStatuses.net.talos.dev': ALL,
  'ApiCertificates.secrets.talos.dev': ALL,
  'BootIDs.runtime.talos.dev': { since: 14 },
  'ConfigStatuses.kubernetes.talos.dev': ALL,
  'DiscoveryConfigs.cluster.talos.dev': ALL,
  'EtcdRootSecrets.secrets.talos.dev': ALL,
  'EtcdSecrets.secrets.talos.dev': ALL,
  'EtcdServiceSpecs.etcd.talos.dev': { since: 15 },
  'KubeletSecrets.secrets.talos.dev': ALL,
  'KubernetesDynamicCerts.secrets.talos.dev': ALL,
  'KubernetesRootSecrets.secrets.talos.dev': ALL,
  'KubernetesSecrets.secrets.talos.dev': ALL,
  'KubeSpanPeerStatuses.kubespan.talos.dev': ALL,
  'MachineConfigs.config.talos.dev': ALL,
  'MachineStatuses.runtime.talos.dev': ALL,
  'MachineTypes.config.talos.dev': ALL,
  'Members.cluster.talos.dev': ALL,
  'MetaKeys.runtime.talos.dev': ALL,
  'Nodenames.kubernetes.talos.dev': ALL,
  'OSRootSecrets.secrets.talos.dev': ALL,
  'PKIStatuses.etcd.talos.dev': ALL,
  'SecretStatuses.kubernetes.talos.dev': ALL,
  'Services.v1alpha1.talos.dev': ALL,
  'StaticPodStatuses.kubernetes.talos.dev': ALL,
  'TimeServerStatuses.net.talos.dev': ALL,
  'TimeStatuses.v1alpha1.talos.dev': ALL,
  'TrustdCertificates.secrets.talos.dev': ALL,
  'VolumeStatuses.block.talos.dev': ALL,

  // Resource IDs and fields
  /**
   * The MachineConfig resource with the ID `persistent`. Older versions show a staged config only in the file on the
   * STATE partition.
   */
  persistentConfig: { since: 10 },
  /** The accepted aggregator CAs, accepted service-account keys and encryption config in KubernetesRootSecrets. */
  kubernetesRootLists: { since: 14 },
  /** `useNTS` in TimeServerStatus. It is on by default. */
  networkTimeSecurity: { since: 14 },
  /** `acceptedCAs` in EtcdRootSecrets. */
  etcdAcceptedCas: { since: 15 },

  // Config documents
  /** Config documents such as KubeServiceAccountConfig, which allow several service-account and encryption keys. */
  kubernetesDocuments: { since: 14 },
  /** EtcdCAConfig and EtcdMemberConfig. */
  etcdDocuments: { since: 15 },

  // Behaviour
  /** Talos reads PKCS #8 keys, and a worker can use a Talos CA that is not Ed25519. */
  anyKeyType: { since: 10, patch: 3 },
  /** Talos generates P-384 CAs, in place of Ed25519 and P-256. */
  strongerCas: { since: 15 },
  /** trustd signs a worker's request whose key has another type than the CA's. */
  signsAnyRequest: { since: 15 },
  /** The Talos CA can have an ML-DSA key. */
  mlDsa: { since: 15 },
  /** In metal mode, the API does not show the STATE partition. */
  hiddenState: { since: 12 },
  /** A dry run cancels the rollback of a trial. */
  dryRunEndsTrial: { until: 13 },
  /** The controllers' log has ANSI colours around each level. */
  colouredLogLevels: { until: 13 },
  /** Talos does not recreate a bootstrap Secret that it has created once. */
  manifestInventory: { since: 13 },
  /** trustd refuses a token with the gRPC status Unauthenticated. Older versions send Unknown with that as the text. */
  trustdStatusCode: { since: 13 },
  /** `kube-root-ca.crt` has every accepted Kubernetes CA. Before, and in the prereleases, it has only the issuing one. */
  publishesAcceptedCas: { since: 15 },
  /** The apply mode REBOOT, which a change of `machine.token` needs. */
  rebootMode: { until: 13 },
  /** Talos may restart etcd when etcd's CAs change. Only a node's COSI resources show whether its release does so. */
  etcdRestartsItself: { since: 15 },
} as const satisfies Record<string, Span>;

/** A row of `TALOS_FEATURES`. */
export type TalosFeature = keyof typeof TALOS_FEATURES;

/** The minor version of `1.14.1`, `v1.15.0-beta.1` and the like. A later major version, or any other text, counts as newer than all that are known. */
export function talosMinor(version: string): number {
  if (/^v?0\./.test(version)) return 0;
  return Number(/^v?1\.(\d+)/.exec(version)?.[1] ?? Number.POSITIVE_INFINITY);
}

/** Whether a Talos version has a feature. Versions newer than `TALOS_FEATURES` covers count as the newest it covers. */
export function talosHas(version: string, feature: TalosFeature): boolean {
  const { since = 0, patch = 0, until = Number.POSITIVE_INFINITY }: Span = TALOS_FEATURES[feature];
  const minor = talosMinor(version);
  if (minor === since && Number(/^v?1\.\d+\.(\d+)/.exec(version)?.[1] ?? 0) < patch) return false;
  return since <= minor && minor <= until;
}

/** Whether `TALOS_FEATURES` says that a Talos version lacks this API call or resource type. */
export function talosLacks(version: string, name: string): boolean {
  return Object.hasOwn(TALOS_FEATURES, name) && !talosHas(version, name as TalosFeature);
}
