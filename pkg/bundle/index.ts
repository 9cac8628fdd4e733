// The public API of this package.
export { ageLabelOf } from './age-file.ts';
export {
  asWritten,
  type BundleReplacements,
  CA_TARGETS,
  caOf,
  joinSecretsOf,
  type KeyTarget,
  type SecretsBundle,
} from './bundle.ts';
export { differingTargets, hasFingerprint, otherThan, secretFingerprints, secretsFingerprint } from './difference.ts';
export { type BundleDocument, openBundle } from './document.ts';
export { type AgeCredentials, createEnvelope, type Envelope, isAgeEncrypted } from './envelope.ts';
export { BundleError, type BundleErrorKind } from './error.ts';
export { type BundleSource, type Extracted, type ExtractOptions, extractBundle, SOURCE_KINDS } from './extract.ts';
export {
  backupKey,
  bundleFingerprint,
  exportFingerprint,
  GUESSABLE_IDENTITY,
  requireSealingKey,
  sealingKey,
} from './fingerprint.ts';
export { bundlePartsOf } from './from-config.ts';
export {
  createJoinRotationRecord,
  type JoinRotationRecord,
  joinRecordStanding,
  parseJoinRotationRecord,
  writeJoinRotationRecord,
} from './join-rotation-record.ts';
export {
  createKeyRotationRecord,
  type KeyRotationRecord,
  keyRecordStanding,
  parseKeyRotationRecord,
  writeKeyRotationRecord,
} from './key-rotation-record.ts';
export { type BundleFormat, TALOSCTL_LAYOUT, TERRAFORM_LAYOUT } from './layout.ts';
export { type BundleCredentials, decryptFile, encryptionOf, type OpenBundleOptions, readersOf } from './open-file.ts';
export { type BundleParts, bundleFields, bundleFromParts, terraformJsonFromParts } from './parts.ts';
export type { Encryption } from './protection.ts';
export {
  createRotationRecord,
  parseRotationRecord,
  type RotationRecord,
  recordStanding,
  targetsOf,
  writeRotationRecord,
} from './rotation-record.ts';
export { fieldOf, successorProblems } from './successor.ts';
export { STATE_LIMITS } from './terraform.ts';
