import {
  type CaRotationStatus,
  isAtLeast,
  type OperationSpec,
  type RestartChoice,
  restartPolicyOf,
  type TalosOperation,
  type WorkloadRecord,
} from '../../../api/v1alpha1/index.ts';
import { isBlocked } from '../queue.ts';
import { storedPods } from './data.ts';
import type { StaleWorkload } from './model.ts';
import { isUnaffected, verdictOf, type WorkloadFacts } from './verdict.ts';

/** The workloads that are left for their owners to restart. */
export type LeftWorkloads = NonNullable<CaRotationStatus['staleWorkloads']>;

/**
 * Why Ichor leaves a workload's restart to its owner, in one clause. `undefined` if Ichor restarts it, or the policy
 * spares it. The CA, the key and the outcomes all go by this.
 */
export function whyLeft(
  spec: RestartChoice,
  workload: WorkloadFacts & Pick<StaleWorkload, 'heldBy'>,
): string | undefined {
  const { verdict, reason } = verdictOf(spec, workload);
  if (verdict === 'unaffected') return undefined;
  return workload.heldBy ?? (verdict === 'yours' ? reason : undefined);
}

/** Whether an operation has stored that it left this workload, for the CA or for the key. */
export function wasLeft({ status }: TalosOperation, { owner, action, leftBecause }: WorkloadRecord): boolean {
  return (
    action === 'Left' || leftBecause !== undefined || status.caRotation.staleWorkloads?.owners.includes(owner) === true
  );
}

/** Lists up to `limit` of the workloads that still have stale pods, apart from the unaffected ones. */
export function leftWorkloads(spec: OperationSpec, stale: readonly StaleWorkload[], limit?: number): LeftWorkloads {
  const all = stale.filter((each) => each.pods > 0 && (!isUnaffected(each) || holdsRotation(spec, each)));
  const named = all.toSorted((a, b) => rank(a) - rank(b)).slice(0, limit);
  const details = named.flatMap((each) => {
    const { owner, heldBy, isSkipped } = each;
    // The same restart by hand would fail too, or override a budget.
    const procedure = each.procedure ?? (heldBy && 'fix-first');
    const reason = whyLeft(spec, each) ?? verdictOf(spec, each).reason;
    return procedure || isSkipped
      ? { owner, reason, ...(procedure && { procedure }), ...storedPods(each.dataPods) }
      : [];
  });
  return { total: all.length, owners: named.map(({ owner }) => owner), ...(details.length > 0 && { details }) };
}

/**
 * The same during a rotation, without the workloads that Ichor has yet to restart. It restarts none after Issuing, and
 * blocks on a restart only when the others are done.
 */
export function leftToOwners({ spec, status }: TalosOperation, stale: readonly StaleWorkload[]): LeftWorkloads {
  const isOver =
    isAtLeast(status.stage, 'Dropping') || (isBlocked({ status }) && status.reason === 'RestartingWorkloads');
  return leftWorkloads(spec, isOver ? stale : stale.filter((each) => whyLeft(spec, each) !== undefined));
}

/** Whether the policy waits for this workload's restart, so that its owner needs the step even if it is unaffected. */
function holdsRotation(spec: OperationSpec, workload: StaleWorkload): boolean {
  if (restartPolicyOf(spec) === 'Wait') return !workload.isSkipped;
  const { verdict, isAwaited = false } = verdictOf(spec, workload);
  return !spec.rotation?.compromised && (verdict === 'restart' || isAwaited);
}

/** Long lists are capped, so networking and DNS come first, and then what needs care, such as a database. */
function rank({ system, procedure }: StaleWorkload): number {
  if (system !== undefined) return 0;
  return procedure === undefined || procedure === 'job' ? 2 : 1;
}
