import { z } from 'zod';
import { Timestamp } from './fields.ts';
import { DataPod } from './workloads.ts';

/** How a workload has come through a rotation, worst first. */
export const WORKLOAD_OUTCOMES = ['Down', 'CutOff', 'Unknown', 'Working'] as const;
export type WorkloadOutcome = (typeof WORKLOAD_OUTCOMES)[number];

/** How many workloads an operation's status keeps. */
export const MAX_WORKLOAD_RECORDS = 1_000;

/** A user agent in a pod that has not reached the API since the switch. */
export const SilentProgram = z.strictObject({
  /** `namespace/name`. Absent for a program that is silent in many pods of the workload. */
  pod: z.string().optional(),
  /** Absent if no program of the pod is known. */
  agent: z.string().optional(),
  /** True if only a watch counts, and false if only another request does. */
  watches: z.boolean().optional(),
  /** Set if only a poll of this resource or path counts. Its silence ends in `Unknown`, never in `CutOff`. */
  resource: z.string().optional(),
  /** How long a complete log must lack it before it is cut off. Absent if it calls only on demand. */
  limitSeconds: z.int().nonnegative().optional(),
  isCutOff: z.boolean().optional(),
});
export type SilentProgram = z.infer<typeof SilentProgram>;

/** What an operation did to a workload, and what became of it. */
export const WorkloadRecord = z.strictObject({
  /** `namespace/Kind/name` */
  owner: z.string(),
  action: z.enum(['Restarted', 'Drained', 'Left']),
  /** Why Ichor did not replace its pods, in one clause. */
  leftBecause: z.string().optional(),
  /** The name of the way to restart it, unless that is a plain rollout. */
  procedure: z.string().optional(),
  /** Its old pods that hold data in an emptyDir. */
  dataPods: z.array(DataPod).optional(),
  /** How many of its pods were ready before Ichor first stopped one, or else at the first check. Removed once it works. */
  readyBefore: z.int().nonnegative().optional(),
  /** The API version of its owner, unless that is a Deployment, StatefulSet or DaemonSet. */
  apiVersion: z.string().optional(),
  /** Absent until the completed operation is assessed. `Working` is final. */
  outcome: z.enum(WORKLOAD_OUTCOMES).optional(),
  /** The evidence for the outcome, in one clause. */
  reason: z.string().optional(),
  /** Whether it fails the check: it is down, cut off, or networking that is not known to work. */
  isFailing: z.boolean().optional(),
  /** Whether it is unknown only because it is too early to tell. */
  isPending: z.boolean().optional(),
  /** Whether the rotation left it to its owner, and it has not restarted, worked or been dismissed since. */
  isUnverified: z.boolean().optional(),
  /** When a pending outcome is expected. */
  recheckAt: Timestamp.optional(),
  /** Whether the reason is that pods are not ready. */
  isUnready: z.boolean().optional(),
  /** Whether it has a pod from before the new Kubernetes CA, and may need a restart for that. */
  hasOldCa: z.boolean().optional(),
  /** Whether it has had the skip annotation since the rotation. Only an annotation that is added later dismisses it. */
  wasSkipped: z.boolean().optional(),
  /** Some of the pods that are cut off. */
  silentPods: z.array(z.string()).optional(),
  /** Set once the logs from before the switch have been read. They may be gone by the next check. */
  silentPrograms: z.array(SilentProgram).optional(),
});
export type WorkloadRecord = z.infer<typeof WorkloadRecord>;

/** What an operation's status keeps for the outcomes. */
export const OUTCOME_STATUS_FIELDS = {
  workloads: z.array(WorkloadRecord).max(MAX_WORKLOAD_RECORDS).optional(),
  workloadCheck: z
    .strictObject({
      issuingAt: Timestamp.optional(),
      droppingAt: Timestamp.optional(),
      /** `Pods` once the workloads were judged, and `Logs` once the older audit logs have nothing more to tell. */
      judged: z.enum(['Pods', 'Logs']).optional(),
    })
    .optional(),
};

/** One workload as it is shown. Its step is `command`, `note` or both; with neither, there is nothing to do. */
export const WorkloadRow = WorkloadRecord.pick({ owner: true, action: true, leftBecause: true }).extend({
  outcome: z.enum(WORKLOAD_OUTCOMES),
  reason: z.string(),
  isFailing: z.boolean(),
  /** Whether it is too early to tell. The note then says when to check again. */
  isPending: z.boolean().optional(),
  /** Whether it is unknown for good, although the rotation left it to its owner. The check then does not pass. */
  isUnverified: z.boolean().optional(),
  /** Whether it is down or cut off, and its owner has dismissed the alarm. */
  isDismissed: z.boolean().optional(),
  /** How to dismiss its alarm, as a sentence. */
  dismissal: z.string().optional(),
  command: z.string().optional(),
  note: z.string().optional(),
  /** The operation that stopped or left it. */
  operation: z.string(),
});
export type WorkloadRow = z.infer<typeof WorkloadRow>;

/** The outcomes of an operation's or a cluster's workloads. */
export const WorkloadOutcomes = z.strictObject({
  counts: z.record(z.enum(WORKLOAD_OUTCOMES), z.int().nonnegative()),
  /** Worst first. */
  items: z.array(WorkloadRow),
});
export type WorkloadOutcomes = z.infer<typeof WorkloadOutcomes>;

/** An operation in either of its forms. */
interface WithOutcomes {
  readonly status?:
    | { readonly stage: string; readonly caRotation: z.infer<z.ZodObject<typeof OUTCOME_STATUS_FIELDS>> }
    | undefined;
}

/** The workloads of an operation that failed the last check. */
export function failingWorkloads({ status }: WithOutcomes): WorkloadRecord[] {
  return status?.caRotation.workloads?.filter(({ isFailing }) => isFailing) ?? [];
}

/** The workloads of an operation that are failing, or that it left to their owner and that are not known to work. */
export function openWorkloads({ status }: WithOutcomes): WorkloadRecord[] {
  return status?.caRotation.workloads?.filter(({ isFailing, isUnverified }) => isFailing || isUnverified) ?? [];
}

/** Whether an operation is complete, and it is too early to say that it broke no workload. */
export function awaitsOutcomes({ status }: WithOutcomes): boolean {
  if (status?.stage !== 'Done') return false;
  const { workloads, workloadCheck } = status.caRotation;
  if (workloadCheck?.judged === undefined) return (workloads ?? workloadCheck) !== undefined;
  return workloads?.some(({ isPending }) => isPending) === true;
}
