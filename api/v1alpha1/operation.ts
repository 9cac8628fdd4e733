import { z } from 'zod';
import { CLIENT_SPEC_FIELDS, ClientsStatus } from './clients.ts';
import { Applied, Fingerprint, InFlight, Stage, Timestamp } from './fields.ts';
import { KeyRotationSpec, KeyRotationStatus } from './key-rotation.ts';
import { NODE_SPEC_FIELDS, REBOOT_STATUS_FIELDS, RetiredNode } from './nodes.ts';
import { REASONS, type Reason } from './reasons.ts';
import { Remedy } from './remedy.ts';
import { RepairSpec, RepairStatus } from './repair.ts';
import { ApidRestart, ApprovedNode, JoinRotationStatus, RotationSpec, SourceStatus } from './rotation.ts';
import { Subject } from './subject.ts';
import { CA_TARGETS } from './targets.ts';
import { OUTCOME_STATUS_FIELDS } from './workload-outcomes.ts';
import {
  RESTART_STATUS_FIELDS,
  RestartPolicy,
  RootCaBundleStatus,
  RootCaWithdrawal,
  SkipWorkloads,
  StaleWorkloadsStatus,
} from './workloads.ts';

/** Group and version of every Ichor object. */
export const API_VERSION = 'ichor.maesh.dev/v1alpha1';

/** Delays the deletion of an operation until it is rolled back or complete. */
export const ROTATION_FINALIZER = 'ichor.maesh.dev/ca-rotation';

/** The annotation with which an operator confirms receipt of the new credentials. Its value is the hand-off token. */
export const HANDOFF_ANNOTATION = 'ichor.maesh.dev/credentials-handoff';

/** Names the user who asked for an operation. The audit report shows it. */
export const REQUESTED_BY_ANNOTATION = 'ichor.maesh.dev/requested-by';

/** The path of a program. It must be absolute, and printable because it appears in messages. */
const ProgramPath = z
  .string()
  .max(4_096)
  .regex(/^\/\P{C}*$/u);
const Target = z.enum(CA_TARGETS);
const ReasonName = z.enum(Object.keys(REASONS) as [Reason, ...Reason[]]);

const Condition = z.strictObject({
  type: z.enum([
    'CARotation',
    'DeletionHeld',
    'AggregatorAccepted',
    'RootCaPublished',
    'AuthenticationReset',
    'CredentialsUnsaved',
    'KeyRotation',
    'EtcdDataEncryptionUpToDate',
    'Rotation',
    'Repair',
  ]),
  status: z.enum(['True', 'False', 'Unknown']),
  reason: ReasonName,
  message: z.string(),
  lastTransitionTime: Timestamp,
});

/** What the evacuation hook answered last. */
const HookAnswer = z.strictObject({
  outcome: z.enum(['Done', 'NotYet', 'Refused']),
  /** How the hook exited and the end of its output, with control characters and keys removed. */
  found: z.string(),
  at: Timestamp,
});

/**
 * The control plane whose storage the hook is evacuating. It is written before the first call to the hook, and kept
 * until the node is readmitted.
 */
const Evacuation = z.strictObject({
  machine: z.string(),
  /** The current call to the hook. */
  call: z.enum(['evacuate', 'readmit']),
  /** When this call was first made. */
  since: Timestamp,
  /** Absent until the hook has answered. */
  answer: HookAnswer.optional(),
});

const CaRotationStatus = z.strictObject({
  targets: z.array(Target),
  certificates: z.array(z.strictObject({ name: Target, old: Fingerprint, new: Fingerprint })),
  stageStartedAt: Timestamp.optional(),
  applied: z.array(Applied),
  inFlight: z.array(InFlight),
  /** Control planes whose etcd has restarted in this stage, by a reboot or without one. */
  etcdRestarted: z.array(z.string()),
  /** When the running reboot was requested. */
  etcdRestartedAt: Timestamp.optional(),
  /** The control plane that is being rebooted. */
  etcdRebooting: z.string().optional(),
  /** The control plane's boot ID before the reboot. */
  etcdRebootBootID: z.string().optional(),
  /** When this node's reboot was first requested. The twenty-minute timeout counts from this time. */
  etcdRebootSince: Timestamp.optional(),
  /** When the latest rebooted control plane was healthy again. */
  etcdRebootEndedAt: Timestamp.optional(),
  /** The control plane that is being cordoned and drained, and since when. */
  etcdDraining: z.string().optional(),
  drainStartedAt: Timestamp.optional(),
  /** A time, by the cluster's clock, that is later than the creation of every pod that the drain initially found. */
  drainCutoff: Timestamp.optional(),
  /** When Ichor last tried to evict the node's pods. */
  drainTriedAt: Timestamp.optional(),
  /** The control plane that was asked to give up etcd's leadership in this step; asked once, best effort. */
  etcdForfeited: z.string().optional(),
  /** The control plane whose kubelet was restarted so that it gives up the virtual IP, until its next apply or reboot. */
  virtualIpMove: z
    .strictObject({ machine: z.string(), requestedAt: Timestamp, addresses: z.array(z.string()).optional() })
    .optional(),
  /** When the last completed move of a virtual IP was requested. */
  virtualIpMovedAt: Timestamp.optional(),
  /** What Ichor has waited for since its last progress, each with the time at which the wait becomes a block. */
  waits: z.array(z.strictObject({ cause: z.string(), until: Timestamp })).optional(),
  evacuation: Evacuation.optional(),
  ...REBOOT_STATUS_FIELDS,
  /** How far the host's clock has jumped ahead of the times in this status, as it does in a suspend. */
  clockJumpMs: z.int().positive().optional(),
  leftOutNodes: z.array(z.string()).optional(),
  retiredNodes: z.array(RetiredNode).optional(),
  rootCaBundle: RootCaBundleStatus.optional(),
  rootCaWithdrawal: RootCaWithdrawal.optional(),
  staleWorkloads: StaleWorkloadsStatus.optional(),
  ...RESTART_STATUS_FIELDS,
  ...OUTCOME_STATUS_FIELDS,
  apidRestarts: z.array(ApidRestart).optional(),
  approvedNodes: z.array(ApprovedNode).optional(),
});

const HistoryEntry = z.strictObject({
  time: Timestamp,
  stage: Stage,
  reason: ReasonName,
  message: z.string(),
  subject: Subject.optional(),
});

/** Desired and observed state of one rotation: what users write (`spec`) and read (`status`). */
export const TalosOperation = z.strictObject({
  apiVersion: z.literal(API_VERSION),
  kind: z.literal('TalosOperation'),
  metadata: z.strictObject({
    name: z.string().regex(/^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/),
    uid: z.string(),
    generation: z.int().positive(),
    resourceVersion: z.string(),
    creationTimestamp: Timestamp,
    deletionTimestamp: Timestamp.optional(),
    finalizers: z.array(z.string()),
    annotations: z.record(z.string(), z.string()),
  }),
  spec: z.strictObject({
    type: z.enum(['CARotation', 'KeyRotation', 'Rotation', 'Repair']),
    /** The CAs to rotate. Absent or empty means talos and kubernetes. */
    caRotation: z.strictObject({ targets: z.array(Target).optional() }).optional(),
    keyRotation: KeyRotationSpec.optional(),
    rotation: RotationSpec.optional(),
    repair: RepairSpec.optional(),
    paused: z.boolean(),
    /** The policy that the user chose. `restartPolicyOf` gives the one that applies. */
    restartWorkloads: RestartPolicy.optional(),
    skipWorkloads: SkipWorkloads.optional(),
    /** `Publish` (the default) keeps both Kubernetes CAs in every kube-root-ca.crt during the rotation. */
    rootCaBundle: z.enum(['Publish', 'Skip']).optional(),
    /** Whether a control plane is cordoned and drained before its reboot. `Auto` (the default) skips a single-node cluster. */
    drain: z.enum(['Auto', 'Always', 'Never']).optional(),
    /** What happens to the replaced bundle when the rotation is done. */
    previousBundle: z.enum(['Archive', 'Remove']),
    /**
     * How to treat ports that Ichor cannot reach to try the old credentials. By default it uses what the node
     * reports. `Hold` waits for a direct check. `Report` also completes if the node reports nothing.
     */
    unreachableEndpoints: z.enum(['Hold', 'Report']).optional(),
    /** Workers to update at once after the canary. Default: a tenth of the workers, and at least 5. */
    workerBatchSize: z.int().min(1).max(500).optional(),
    /**
     * A program that moves data off a control plane before it is cordoned for its reboot, and readmits the node
     * afterwards. It is an absolute path on the host that runs the rotation. If absent, no hook runs.
     */
    evacuationHook: ProgramPath.optional(),
    ...NODE_SPEC_FIELDS,
    ...CLIENT_SPEC_FIELDS,
  }),
  status: z.strictObject({
    observedGeneration: z.int().nonnegative(),
    phase: z.enum(['Pending', 'InProgress', 'Paused', 'Completed']),
    stage: Stage,
    reason: ReasonName,
    message: z.string(),
    subject: Subject.optional(),
    /** The ways to unblock the operation, best first. Present while the operation needs the user. */
    remedies: z.array(Remedy).optional(),
    conditions: z.array(Condition),
    caRotation: CaRotationStatus,
    /** Present if the operation replaces a key. */
    keyRotation: KeyRotationStatus.optional(),
    joinRotation: JoinRotationStatus.optional(),
    source: SourceStatus.optional(),
    keyLeftTo: z.string().optional(),
    repair: RepairStatus.optional(),
    clients: ClientsStatus.optional(),
    /** Last changes of reason or message, oldest first, at most fifty. */
    history: z.array(HistoryEntry),
    completedAt: Timestamp.optional(),
  }),
});

/** See the schema of the same name. */
export type TalosOperation = z.infer<typeof TalosOperation>;

/** Spec of an operation. */
export type OperationSpec = TalosOperation['spec'];

/** Status of an operation. */
export type OperationStatus = TalosOperation['status'];

/** The progress of the CAs, and the reboots, workloads and nodes of every type of operation. */
export type CaRotationStatus = OperationStatus['caRotation'];

/** What the evacuation hook is asked about one machine, and what it answered. */
export type EvacuationStatus = NonNullable<CaRotationStatus['evacuation']>;

/** One condition of the status. */
export type OperationCondition = OperationStatus['conditions'][number];

/** The status of an operation that has not been reconciled yet. */
export function pendingStatus(): OperationStatus {
  return {
    observedGeneration: 0,
    phase: 'Pending',
    stage: 'Pending',
    reason: 'Starting',
    message: 'not started',
    conditions: [],
    caRotation: { targets: [], certificates: [], applied: [], inFlight: [], etcdRestarted: [] },
    history: [],
  };
}

/** The fingerprint of the new Kubernetes CA, once a rotation of it has stored one. */
export function newRootCaOf({ certificates }: Pick<CaRotationStatus, 'certificates'>): string | undefined {
  return certificates.find(({ name }) => name === 'kubernetes')?.new;
}

/**
 * The token by which an operator acknowledges the hand-off: the fingerprints of
 * the new certificate authorities, as `status.caRotation.certificates` shows
 * them. Another rotation has another token.
 */
export function handoffToken(status: CaRotationStatus): string {
  return status.certificates.map(({ name, new: fingerprint }) => `${name}=${fingerprint.slice(0, 16)}`).join(',');
}
