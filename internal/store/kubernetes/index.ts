export {
  clusterLease,
  getCluster,
  listClusters,
  type Registration,
  registerCluster,
} from './clusters.ts';
export { connectManagement, type Management, type ManagementOptions } from './connection.ts';
export type { SecretObject } from './file-secrets.ts';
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
export { type RetryPolicy, withRetry } from './retry.ts';
export { type KubernetesStore, type KubernetesStoreOptions, openKubernetesStore } from './store.ts';
