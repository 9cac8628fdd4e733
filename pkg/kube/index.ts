// The public API of this package.

export { type ApiService, listApiServices } from './api-services.ts';
export { type AccessAnswer, type AccessQuestion, mayI, whoAmI } from './auth/access.ts';
export { type AggregatorAuth, deleteAggregatorAuth, readAggregatorAuth } from './auth/aggregator-auth.ts';
export {
  bootstrapSecret,
  bootstrapSecretName,
  createBootstrapSecret,
  deleteBootstrapSecret,
  listBootstrapTokens,
  probeCredentials,
  readBootstrapSecret,
} from './auth/bootstrap-token.ts';
export { listRootCas, type NamespaceRootCa, type RootCaWrite, writeRootCa } from './auth/root-ca.ts';
export {
  createRootCaPolicy,
  deleteRootCaPolicy,
  ROOT_CA_BUNDLE_ANNOTATION,
  ROOT_CA_POLICY,
  type RootCaPolicyState,
  readRootCaPolicy,
} from './auth/root-ca-policy.ts';
export { listTalosAccess, readTalosAccess, type TalosAccess, type TalosAccessSecret } from './auth/talos-access.ts';
export { createEvent, type KubeEvent } from './events.ts';
export { type ApiServerHealth, readApiServerHealth } from './health.ts';
export {
  createLease,
  deleteLease,
  type Lease,
  type LeaseName,
  type LeaseSpec,
  listNodeHeartbeats,
  type NodeHeartbeat,
  readLease,
  updateLease,
} from './leases.ts';
export {
  type CordonRequest,
  type CordonResult,
  cordonNode,
  type UncordonResult,
  uncordonNode,
} from './nodes/cordon.ts';
export { listSigningRequests, type SigningRequest } from './nodes/csrs.ts';
export { drainRound, type HeldPod } from './nodes/drain.ts';
export { type DrainOptions, type DrainPlan, type EvictedPod, planDrain, type StayingPod } from './nodes/drain-plan.ts';
// Internal exports for the simulators and tests, which must respond as an API server does.
export {
  CORDONED_BY,
  listNodes,
  type NodeView,
  type ReadinessBounds,
  readNode,
  toNodeView,
  whyNotReady,
} from './nodes/nodes.ts';
export { type Outage, type Readiness, readOutages } from './nodes/readiness.ts';
export type {
  Condition,
  ConfigMapObject,
  DisruptionBudgetObject,
  KubeObject,
  LabelSelector,
  LeaseObject,
  NodeObject,
  ObjectMeta,
  OwnerReference,
  PodObject,
  WorkloadObject,
} from './objects.ts';
export { selects } from './selectors.ts';
export { readServerMetrics, type ServerMetrics } from './server-metrics.ts';
export { type RewriteOptions, rewriteSlice } from './stored/rewrite.ts';
export type { RewriteFailure, RewriteProgress } from './stored/rewrite-progress.ts';
export { type MigrateOptions, migrateSlice, storageMigrationApi } from './stored/storage-migration.ts';
export { coversResource, resolveResources, type StoredResource } from './stored/stored-resources.ts';
export { parseTime, toMicroTime, toTime } from './times.ts';
export {
  type CallOptions,
  type ContentType,
  type Credentials,
  createKubeClient,
  type KubeClient,
  type KubeClientOptions,
  type KubeRequest,
  pathOf,
  type QueryValue,
  type ResolvedCredentials,
  type WatchEvent,
  type WatchRequest,
} from './transport/client.ts';
export { withDryRun } from './transport/dry-run.ts';
export {
  isKubeError,
  isTransientForHandoff,
  KubeError,
  type KubeErrorFacts,
  type KubeErrorKind,
  type StatusCause,
} from './transport/errors.ts';
export { fromKubeconfig, KubeconfigError, type KubeconfigOptions, serverOfKubeconfig } from './transport/kubeconfig.ts';
export { type CompleteList, type ListRequest, listAll } from './transport/lists.ts';
export { LoginError, type LoginHost } from './transport/login-process.ts';
export { restoreTokenFiles } from './transport/token-files.ts';
export { createTurns, type Turns } from './transport/turns.ts';
export { listDeletedClaims, type NoComeback, refusalText, whyPodCannotReturn } from './workloads/comeback.ts';
export { deletePod, type EvictionResult, evictPod, type PodName } from './workloads/evict.ts';
export {
  groupPodOwners,
  hasStartedSince,
  isRestartAfter,
  listPodOwners,
  mayPredate,
  type OwnerKind,
  type PodGroup,
  type StalePods,
} from './workloads/owners.ts';
export { createPlacement, type Placement, startsNewPodFirst, stopsAllPods } from './workloads/placement.ts';
export type { PodTrouble } from './workloads/pod-trouble.ts';
export { controllerOf, latestPodCreation, listPods, podsOnNode, unreadySince } from './workloads/pods.ts';
export { accountUser, type HasRole, readRoleHolders } from './workloads/role-holders.ts';
export { SYSTEM_ROLES, type SystemRole, systemRoleOf } from './workloads/system-role.ts';
export { acceptsToken, listTokenSecrets, readTokenKeys, requestToken, tokenLifetimes } from './workloads/tokens.ts';
export {
  type CoveringBudget,
  coveringBudgets,
  listWorkloadPods,
  listWorkloads,
  markRestarted,
  type RolloutState,
  readWorkload,
  restartAskedAt,
  restartWorkload,
  rolloutState,
  scanWorkloads,
  type WorkloadName,
  type WorkloadPod,
  wantedPods,
  whyNotRestartable,
} from './workloads/workloads.ts';
