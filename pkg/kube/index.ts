// The public API of this package.

export { type AccessAnswer, type AccessQuestion, mayI, whoAmI } from './access.ts';
export { type AggregatorAuth, deleteAggregatorAuth, readAggregatorAuth } from './aggregator-auth.ts';
export { type ApiService, listApiServices } from './api-services.ts';
export {
  bootstrapSecret,
  bootstrapSecretName,
  createBootstrapSecret,
  deleteBootstrapSecret,
  listBootstrapTokens,
  probeCredentials,
  readBootstrapSecret,
  TOKEN_CACHE_MS,
} from './bootstrap-token.ts';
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
} from './client.ts';
export {
  listDeletedClaims,
  type NoComeback,
  refusalText,
  whyPodCannotReturn,
  whyWorkloadCannotReturn,
} from './comeback.ts';
export { type CordonRequest, type CordonResult, cordonNode, type UncordonResult, uncordonNode } from './cordon.ts';
export { listSigningRequests, type SigningRequest } from './csrs.ts';
export { drainRound, type HeldPod } from './drain.ts';
export { type DrainOptions, type DrainPlan, type EvictedPod, planDrain, type StayingPod } from './drain-plan.ts';
export { type DrainRisks, readDrainRisks } from './drain-risks.ts';
export { withDryRun } from './dry-run.ts';
export {
  isKubeError,
  isTransientForHandoff,
  KubeError,
  type KubeErrorFacts,
  type KubeErrorKind,
  type StatusCause,
} from './errors.ts';
export { createEvent, type KubeEvent } from './events.ts';
export { deletePod, type EvictionResult, evictPod, type PodName } from './evict.ts';
export { type ApiServerHealth, readApiServerHealth } from './health.ts';
export { fromKubeconfig, KubeconfigError, type KubeconfigOptions, serverOfKubeconfig } from './kubeconfig.ts';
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
export { type CompleteList, type ListRequest, listAll } from './lists.ts';
// Internal exports for the simulators and tests, which must respond as an API server does.
export {
  CORDONED_BY,
  listNodes,
  type NodeView,
  type ReadinessBounds,
  readNode,
  toNodeView,
  whyNotReady,
} from './nodes.ts';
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
export {
  groupPodOwners,
  isRestartAfter,
  listPodOwners,
  listStalePods,
  mayPredate,
  type OwnerKind,
  type PodGroup,
  type StalePods,
  type StaleQuery,
} from './owners.ts';
export { createPlacement, type Placement, startsNewPodFirst, stopsAllPods } from './placement.ts';
export type { PodTrouble } from './pod-trouble.ts';
export { controllerOf, latestPodCreation, listPods, podsOnNode, unreadySince } from './pods.ts';
export { type RewriteOptions, rewriteSlice } from './rewrite.ts';
export type { RewriteFailure, RewriteProgress } from './rewrite-progress.ts';
export { accountUser, type HasRole, readRoleHolders } from './role-holders.ts';
export { listRootCas, type NamespaceRootCa, type RootCaWrite, writeRootCa } from './root-ca.ts';
export {
  createRootCaPolicy,
  deleteRootCaPolicy,
  ROOT_CA_BUNDLE_ANNOTATION,
  ROOT_CA_POLICY,
  type RootCaPolicyState,
  readRootCaPolicy,
} from './root-ca-policy.ts';
export { selects } from './selectors.ts';
export { readServerMetrics, type ServerMetrics } from './server-metrics.ts';
export { type MigrateOptions, migrateSlice, storageMigrationApi } from './storage-migration.ts';
export { coversResource, resolveResources, type StoredResource } from './stored-resources.ts';
export { SYSTEM_ROLES, type SystemRole, systemRoleOf } from './system-role.ts';
export { listTalosAccess, readTalosAccess, type TalosAccess, type TalosAccessSecret } from './talos-access.ts';
export { parseTime, toMicroTime, toTime } from './times.ts';
export { restoreTokenFiles } from './token-files.ts';
export { acceptsToken, listTokenSecrets, readTokenKeys, requestToken, tokenLifetimes } from './tokens.ts';
export { createTurns, type Turns } from './turns.ts';
export {
  type CoveringBudget,
  coveringBudgets,
  type ExhaustedBudget,
  exhaustedBudget,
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
} from './workloads.ts';
