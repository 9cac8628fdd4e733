// The public API of this package.

export { gunzipped, type NodeFile, type TalosLogs } from './calls/logs.ts';
export { createTalosMachine, type TalosMachineOptions } from './client.ts';
export { CONTROLLER_LOG, recentControllerError } from './controller-log.ts';
export { APID_PORT, addressOfEndpoint, proxyField, proxyOfContext } from './endpoint.ts';
export { type CallOutcome, isTalosError, isValidityError, TalosError, type TalosErrorKind } from './errors.ts';
export { type CertificatesOfKey, publicKeyFingerprint } from './fields.ts';
export type {
  ApplyMode,
  ApplyRequest,
  ApplyResult,
  CallOptions,
  ConfigurationKind,
  ContainerStatus,
  Deadlines,
  EtcdAlarm,
  EtcdMember,
  EtcdMemberId,
  EtcdStatus,
  Identity,
  IssuedIdentity,
  MachineConfiguration,
  MachineEvent,
  MachineTime,
  RebootMode,
  ServiceStatus,
  TalosEtcd,
  TalosMachine,
  TalosVersion,
} from './machine.ts';
export {
  probeTls,
  type TlsProbe,
  type TlsProbeOptions,
  type TlsVerdict,
} from './probe.ts';
export type { Resource, ResourceEvent, ResourceKind, ResourceMetadata } from './resource.ts';
export { STAGED_UPGRADE, STATE_VOLUME, TIME_SERVERS, TIME_STATUS, type VolumeStatus } from './resources/boot.ts';
export { type EncryptionEntry, type EncryptionKeyReference, encryptionKeyFingerprint } from './resources/encryption.ts';
export { caSetFingerprint, ETCD_SERVICE_SPEC } from './resources/etcd-restart.ts';
export {
  DISCOVERY_CONFIG,
  type DiscoveryConfig,
  KUBESPAN_PEER,
  type KubeSpanPeer,
  readLoadedJoinSecrets,
} from './resources/join.ts';
export {
  KUBERNETES_ROOT,
  type KubernetesRoot,
  NODENAME,
  SECRET_STATUS,
  STATIC_POD_STATUS,
  type StaticPodStatus,
  type WrittenStatus,
} from './resources/kubernetes.ts';
export { BOOT_ID, type MachineRole, MEMBER, type Member, PKI_STATUS } from './resources/machine.ts';
export { ADDRESS_STATUS } from './resources/network.ts';
export {
  API_CERTIFICATES,
  type ApiCertificates,
  ETCD_CERTIFICATES,
  ETCD_ROOT,
  type EtcdCertificates,
  type EtcdRoot,
  KUBELET_SECRETS,
  type KubeletSecrets,
  OS_ROOT,
  type OsRoot,
} from './resources/secrets.ts';
export {
  parseTalosconfig,
  refuseOmniContext,
  selectContext,
  type TalosContext,
  type Talosconfig,
  TalosconfigError,
  writeTalosconfig,
} from './talosconfig.ts';
export { readTalosconfigFile, writeTalosconfigFile } from './talosconfig-file.ts';
export { contextTrusting, defaultTalosconfigPath, isAdminContext } from './talosconfig-select.ts';
export type { TrustReason } from './transport/trust.ts';
export { probeTrustd, TRUSTD_PORT, type TrustdProbeOptions } from './trustd.ts';
