// The public API of this package.
export {
  type CaTarget,
  type CreateCaOptions,
  createCa,
  keyTypeName,
  strongerAlgorithm,
  successorAlgorithm,
  successorName,
} from './ca.ts';
export {
  type BundleProblem,
  type BundleScan,
  type Certificate,
  type CertificateAlgorithm,
  type CertificateAndKey,
  certificateFromDer,
  chainOf,
  type Fingerprint,
  type KeyAlgorithm,
  parseCertificate,
  parseCertificates,
  scanCertificates,
  shortFingerprint,
  writeCertificates,
} from './certificate.ts';
export {
  createEncryptionKey,
  type EncryptionKey,
  type EncryptionProvider,
  parseEncryptionKey,
} from './encryption-key.ts';
export { PkiError, type PkiErrorDetails, type PkiErrorKind } from './errors.ts';
export { certificateFault } from './go-certificate.ts';
export { keyFault } from './go-key.ts';
export {
  certificatesInUse,
  checkChainOrder,
  clientKeyInUse,
  distinctCertificates,
  keyInUse,
  scanCertificatesInUse,
} from './in-use.ts';
export {
  bootstrapTokenId,
  type ClusterIdentity,
  clusterIdentity,
  isSearchable,
  JOIN_TARGETS,
  type JoinFingerprints,
  type JoinSecrets,
  type JoinTarget,
  joinFingerprints,
  joinTargetsOf,
  newJoinSecrets,
  pickJoinSecrets,
  type TokenProbe,
} from './join-secrets.ts';
export { isJwsOf, type Jws, signJws } from './jws.ts';
export { createKeyCache } from './key-cache.ts';
export {
  isKeyAlgorithm,
  KEY_ALGORITHMS,
  KEY_TYPES,
  type KeyType,
  keyFamily,
  keyTypeOf,
  signerTypeOf,
} from './key-types.ts';
export {
  etcdClientProfile,
  frontProxyClientProfile,
  issueLeaf,
  kubernetesAdminProfile,
  type LeafProfile,
  OWN_VALIDITY_MS,
  ownTalosProfile,
  signRequest,
  talosAdminProfile,
} from './leaf.ts';
export {
  actsAsCa,
  hasNameConstraints,
  isIntermediate,
  type LintCaOptions,
  type LintProblem,
  type LintRule,
  lintCa,
} from './lint.ts';
export { type CaChange, type LintRotationOptions, lintRotation } from './lint-rotation.ts';
export { isMlDsa } from './ml-dsa.ts';
// Internal: for readers and writers of whole files, and for tests.
export { type PemBlock, type PemProblem, type PemScan, parsePem, scanPem, writePemBlock } from './pem.ts';
export { isWithheld, presentable } from './presentable.ts';
export {
  keyAlgorithm,
  keyFingerprint,
  keyFits,
  keyLabel,
  keyObjectOf,
  parsePrivateKey,
  toPkcs8,
  writePrivateKey,
} from './private-key.ts';
export { redactKeys, redactKeysButNames } from './redact.ts';
export { type PrivateKeyPem, Secret } from './secret.ts';
export {
  createServiceAccountKey,
  type PublicKey,
  parsePublicKeys,
  parseServiceAccountKey,
  type ServiceAccountKey,
} from './service-account-key.ts';
export type { NameParts } from './sign.ts';
export { everyKeyType, trusting } from './tls-options.ts';
export { claimsOf, isTokenOf, jwkFingerprint, signToken, type Token, verifiesToken } from './token.ts';
export { type VerifyOptions, type VerifyReason, type VerifyResult, verifyChain } from './verify.ts';
export { type KeyUsageName, readX509, type X509Fields } from './x509-fields.ts';
