export { type Abandonable, rotationAbandonable } from './abandonable.ts';
export {
  Assessment,
  CHECK_CONTROLLER,
  FINDING_KINDS,
  Finding,
  KeptOptions,
  NextStep,
  rotationStep,
  sourceHint,
  stepText,
} from './assessment.ts';
export { CLAUSES, inBrowser } from './clauses.ts';
export { ACKNOWLEDGED_BY_ANNOTATION, APPROVAL_ANNOTATION, APPROVED_BY_ANNOTATION } from './confirmations.ts';
export { intentOf, subjectOf } from './earlier-statuses.ts';
export {
  DEFAULT_KEY_TARGETS,
  EncryptedResource,
  KEY_STEPS,
  KEY_TARGETS,
  type KeyIdentity,
  KeyRotationSpec,
  KeyRotationStatus,
  type KeyStep,
  type KeyTarget,
  keyTargetsOf,
  LOCAL_PROVIDERS,
} from './key-rotation.ts';
export {
  operationProblems,
  parseStoredOperation,
  UPGRADE_ADVICE,
  unknownIn,
  unknownProblem,
  whyNotUnderstood,
  withUnknownFields,
} from './later-releases.ts';
export { CONTROL_PLANE_TARGETS, RetiredNode, RetireRequest, TALOS_API_TARGETS } from './nodes.ts';
export {
  API_VERSION,
  type CaRotationStatus,
  type EvacuationStatus,
  HANDOFF_ANNOTATION,
  handoffToken,
  newRootCaOf,
  type OperationCondition,
  type OperationSpec,
  type OperationStatus,
  pendingStatus,
  REQUESTED_BY_ANNOTATION,
  ROTATION_FINALIZER,
  TalosOperation,
} from './operation.ts';
export {
  abandonableAt,
  adoptsTargets,
  caTargetsOf,
  isBeingAborted,
  isRepair,
  operationAbandonable,
  type RolloutStatus,
  rolloutOf,
  stagesOf,
  type TrackName,
  targetsOfOperation,
  tracksOf,
  withRotationDefaults,
} from './operation-type.ts';
export { outageOf, QUORUM_LOST } from './outage.ts';
export { adviceFor, REASONS, type Reason } from './reasons.ts';
export {
  adviceText,
  type CommandText,
  type Intent,
  type Remedies,
  Remedy,
  remedyCommand,
  remedyText,
} from './remedy.ts';
export type { RepairStatus } from './repair.ts';
export { RESUME_COMMANDS, resumeArgs } from './resume-command.ts';
export {
  type ApidRestart,
  JoinRotationStatus,
  RotationSpec,
  rotationTargetsOf,
  TARGETS,
  type Target,
} from './rotation.ts';
export { PIPED_SOURCE, RotationSource, sourceName } from './source.ts';
export {
  CA_STAGES,
  type CaStage,
  isAtLeast,
  KEY_STAGES,
  type KeyStage,
  OPERATION_STAGES,
  type OperationStage,
} from './stages.ts';
export type { Subject } from './subject.ts';
export {
  CA_TARGETS,
  type CaTarget,
  DEFAULT_CA_TARGETS,
  isCaTarget,
  isJoinTarget,
  JOIN_TARGETS,
  type JoinTarget,
  sortCaTargets,
} from './targets.ts';
export {
  awaitsOutcomes,
  failingWorkloads,
  MAX_WORKLOAD_RECORDS,
  openWorkloads,
  WORKLOAD_OUTCOMES,
  type WorkloadOutcome,
  type WorkloadOutcomes,
  type WorkloadRecord,
  type WorkloadRow,
} from './workload-outcomes.ts';
export {
  type DataPod,
  MAX_DATA_PODS,
  MAX_NAMED_WORKLOADS,
  type RestartChoice,
  RestartPolicy,
  restartPolicyOf,
  SKIP_RESTART_ANNOTATION,
} from './workloads.ts';
