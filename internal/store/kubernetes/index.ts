export { clusterSelection, controllerCommands, kubectlAcknowledge, nextStepCommands, statusAdvice } from './advice.ts';
export {
  bundleDigest,
  clusterLease,
  ensureBundleSecret,
  getCluster,
  listClusters,
  type Registration,
  registerCluster,
} from './clusters.ts';
export { connectManagement, type Management, type ManagementOptions } from './connection.ts';
export {
  EXPORT_KEY,
  type ExportRevision,
  exportRevisions,
  exportSecretName,
  receiptsOfExport,
  sealedIn,
} from './export-revisions.ts';
export { secretReceipts } from './exported-secrets.ts';
export type { SecretObject } from './file-secrets.ts';
export { lacksHealthCondition, withHealthCondition } from './health-conditions.ts';
export { hasStoredKeys, readInitialBundle } from './initial-bundle.ts';
export { bundleIn, documentIn, keysIn } from './key-copies.ts';
export { findBundleSecret, fingerprintOfKeys, type StoredKeys } from './key-custody.ts';
export { receiptsOf, type SecretData, unexportedIn } from './key-hold.ts';
export { kubeconfigFiles } from './kubeconfig.ts';
export {
  collectionPath,
  labelsFor,
  listForCluster,
  type ObjectName,
  type Objects,
  type ObjectType,
  objectsOf,
  ownedBy,
  retryOnConflict,
  SECRET,
} from './objects.ts';
export { parseOperation } from './operations.ts';
export { mergeOldArchives, pruneEvidence } from './retention.ts';
export { type RetryPolicy, withRetry } from './retry.ts';
export { type KubernetesStore, type KubernetesStoreOptions, openKubernetesStore } from './store.ts';
