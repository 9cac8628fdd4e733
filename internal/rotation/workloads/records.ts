import {
  type CaRotationStatus,
  MAX_WORKLOAD_RECORDS,
  type TalosOperation,
  type WorkloadRecord,
} from '../../../api/v1alpha1/index.ts';
import { type HoldingPod, storedPods } from './data.ts';

/**
 * Adds to what the operation has recorded about its workloads. A workload keeps its first count of ready pods, and one
 * that Ichor has stopped never becomes `Left`.
 */
export function withRecords(
  { workloads = [] }: Pick<CaRotationStatus, 'workloads'>,
  added: readonly WorkloadRecord[],
): WorkloadRecord[] {
  const all = new Map(workloads.map((each) => [each.owner, each]));
  for (const record of added) {
    const before = all.get(record.owner);
    all.set(record.owner, {
      ...(record.action !== 'Restarted' && before),
      ...record,
      ...(before?.readyBefore !== undefined && { readyBefore: before.readyBefore }),
      ...(before && (record.action === 'Left' || before.action === 'Restarted') && { action: before.action }),
    });
  }
  return [...all.values()].slice(-MAX_WORKLOAD_RECORDS);
}

/** An operation's records. Until they are judged, they lack the workloads that were left with the old CA. */
export function recordsOf({ status: { caRotation } }: TalosOperation): WorkloadRecord[] {
  const { workloads = [], workloadCheck, staleWorkloads } = caRotation;
  if (workloadCheck?.judged) return workloads;
  return withRecords(
    caRotation,
    (staleWorkloads?.owners ?? []).map((owner) => {
      const { reason, ...how } = staleWorkloads?.details?.find((each) => each.owner === owner) ?? {};
      return { ...leftRecord({ owner, heldBy: reason }), ...how };
    }),
  );
}

/** The record of a workload that keeps pods from before a change. */
export function leftRecord({
  owner,
  heldBy,
  procedure,
  dataPods,
}: Pick<WorkloadRecord, 'owner' | 'procedure'> & {
  readonly heldBy?: string | undefined;
  readonly dataPods?: readonly HoldingPod[] | undefined;
}): WorkloadRecord {
  return {
    owner,
    action: 'Left',
    ...(heldBy && { leftBecause: heldBy }),
    ...(procedure && { procedure }),
    ...storedPods(dataPods),
  };
}
