export { isApiServerReady, isListening, reachesEtcd } from './api-server-health.ts';
export { namesApiServer, stopApiServer } from './api-server-stop.ts';
export { bootstrapUser, hasBootstrapSecret } from './bootstrap-tokens.ts';
export { type ConfigurationOptions, writeConfiguration } from './configuration.ts';
export { editConfiguration, isEdited, setCutOff, startEtcd, stopEtcd } from './disturbances.ts';
export type { EmptyDir, Entry } from './empty-dirs.ts';
export { etcdEntries, etcdSnapshot } from './etcd-contents.ts';
export { bootstrapEtcd } from './etcd-recovery.ts';
export type { CertificateUse, Holder, Issuer } from './issuer.ts';
export { discoveredBy, peersOf, restartApid } from './join.ts';
export { addSecrets, storedObjects, unreadableObjects } from './kube/at-rest.ts';
export { type ApiReply, type ApiRequest, answer } from './kube-api.ts';
export { volumesOn } from './kubelet-volumes.ts';
export type { SimMachine } from './machine.ts';
export type { OtherInputs } from './material.ts';
export { createMint, type Mint, WORLD_START } from './mint.ts';
export { containerStatusesOf, stopWorkloadContainer, workloadContainers } from './pod-containers.ts';
export { caFileOf, listEmptyDir, PODS_DIRECTORY } from './pod-volumes.ts';
export { createRandom, type Random } from './random.ts';
export { specOf } from './resources.ts';
export type { KubernetesDynamicCertificates, MachineStage, MachineStatus, TrustdCertificates } from './specs.ts';
export {
  applyConfiguration,
  checkApidRestart,
  checkConfig,
  configurationOf,
  containerId,
  containersOf,
  defragmentEtcd,
  etcdAlarms,
  etcdMembers,
  etcdStatus,
  memberIdOf,
  planeOf,
  Refusal,
  type ServiceFact,
  serviceFacts,
} from './talos-answers.ts';
export { BRISK, MEASURED, type Span, type Timing } from './timing.ts';
export {
  beginReboot,
  powerOff,
  powerOn,
  restartKubelet,
  servingIssuer,
  storeConfiguration,
} from './transitions.ts';
export { createVirtualClock, sleepOn, type VirtualClock } from './virtual-clock.ts';
export type { SimDeployment } from './workloads.ts';
export {
  createWorld,
  type Foundation,
  foundWorld,
  type Placement,
  type TraceLine,
  type World,
  type WorldOptions,
} from './world.ts';
