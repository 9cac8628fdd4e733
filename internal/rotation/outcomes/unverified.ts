import { restartPolicyOf, type TalosOperation, type WorkloadOutcomes } from '../../../api/v1alpha1/index.ts';
import type { StatusPatch } from '../decision.ts';
import { wasLeft } from '../workloads/left.ts';
import { isSkippedBy, workloadNames } from '../workloads/names.ts';
import { recordsOf } from '../workloads/records.ts';
import { restartsApplications } from '../workloads/verdict.ts';

/**
 * Marks, as a rotation completes, the workloads that it has left to their owner. An owner who named a workload in
 * `skipWorkloads`, annotated it while the switch waited, or chose a policy that restarts no application, expects no
 * proof that it works.
 */
export function leftUnverified(operation: TalosOperation): StatusPatch | undefined {
  const { spec, status } = operation;
  if (!restartsApplications(restartPolicyOf(spec))) return undefined;
  const excused = [...(spec.skipWorkloads ?? []), ...(status.caRotation.staleWorkloads?.released ?? [])];
  const workloads = recordsOf(operation).map((record) =>
    wasLeft(operation, record) && !isSkippedBy(excused, record.owner) ? { ...record, isUnverified: true } : record,
  );
  return workloads.some(({ isUnverified }) => isUnverified) ? { workloads } : undefined;
}

/** The same mark for a workload that did not fit in the operation's list of those that it has left. */
export function isUnlistedUnverified({ spec, status: { caRotation } }: TalosOperation, owner: string): boolean {
  const { staleWorkloads: { total = 0, owners = [] } = {}, workloads = [], workloadCheck } = caRotation;
  const isMarked = workloadCheck?.judged === undefined && workloads.some(({ isUnverified }) => isUnverified);
  return isMarked && total > owners.length && !isSkippedBy(spec.skipWorkloads, owner);
}

/** Names the unverified workloads and the ways out, with the command for the first. `undefined` if there are none. */
export function unverifiedText({ items }: Pick<WorkloadOutcomes, 'items'>): string | undefined {
  const rows = items.filter(({ isUnverified }) => isUnverified);
  if (rows.length === 0) return undefined;
  const again = rows.some(({ dismissal }) => dismissal === undefined)
    ? ' If it has that annotation already, remove it, run the status, and add it again with the same value.'
    : '';
  const [first = ''] = rows.flatMap(({ dismissal }) => dismissal ?? []);
  return `Unverified: ${workloadNames(rows.map(({ owner }) => owner))}. The check does not pass until each restarts or is seen to call the API, or you give it the skip annotation.${again} ${first}`.trimEnd();
}
