// The public API of this package.

export {
  type Cipher,
  cipherFingerprint,
  cipherId,
  cipherLabel,
  type EncryptionLayout,
  IDENTITY,
  isLocalKey,
  type LayoutRule,
  layoutDigest,
  layoutFrom,
  layoutValues,
  parseEncryptionFile,
} from './encryption-layout.ts';
export { MachineConfigError, type MachineConfigErrorKind, type Place } from './error.ts';
export { readJoinSecrets, renderJoinSecrets } from './join-secrets.ts';
export {
  drift,
  explainStage,
  type OpenMachineConfig,
  openMachineConfig,
  readApiServerPort,
  readMachineConfig,
  renderStage,
  stageOf,
} from './machine-config.ts';
export type {
  CaChange,
  CaTargetName,
  Change,
  DriftItem,
  EncryptionChange,
  RenderStage,
  ServiceAccountChange,
  StageName,
  Standing,
  Target,
} from './model.ts';
export { isOmniEndpoint } from './omni.ts';
export type { ConfigProblem } from './problems.ts';
export type { RenderOptions } from './render.ts';
export { layoutPatch, readLayout, renderLayout } from './render-layout.ts';
export { restoreCas, setSigner } from './restore.ts';
export type { Role } from './role.ts';
export { readShutdownDelayMs } from './shutdown-delay.ts';
export { otherCredentials, usesKubeSpan } from './survey.ts';
export { TALOS_MINORS, type TalosFeature, talosHas, talosLacks, talosMinor } from './talos-versions.ts';
export { TARGETS } from './targets/index.ts';
export { hasTimeSyncTimeout } from './time-sync.ts';
export { secretInUnknownPlace } from './unknown-places.ts';
export { knowsTypedDocuments, parseTalosVersion, type TalosVersion } from './version.ts';
export type {
  CaView,
  ConfigShape,
  EncryptionRuleView,
  EtcdView,
  MachineConfigView,
  ServiceAccountView,
} from './view.ts';
