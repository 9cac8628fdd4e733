import { isRepair, type OperationSpec, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import { keepsKey } from '../../../api/v1alpha1/key-source.ts';
import { expiredCas, outlivedCa } from '../../engine/expired-cas.ts';
import type { Decision } from '../../rotation/decision.ts';
import { repairOf } from '../../rotation/repair/model.ts';
import { firstStep, isUnfinished } from '../../rotation/repair/plan.ts';
import type { ClusterContext } from '../cluster-view.ts';
import { operationUnderWay } from '../operations.ts';
import { type Approval, withApprovals } from './approval.ts';
import { type DriftReport, REPAIR } from './inspect.ts';

/** The user's choices for `ichor config apply`. */
export interface ApplyRequest {
  /** Allows sending the current keys to nodes that authenticate with a retired Talos CA. It is never stored. */
  readonly trustRetiredCa: boolean;
  readonly spec: Pick<OperationSpec, 'repair' | 'evacuationHook' | 'excludeNodes'>;
  /** The nodes that `--approve-node` names. */
  readonly approved?: readonly string[] | undefined;
}

/** What a repair would do, if it is admitted. */
export interface RepairDraft extends DriftReport, Approval {
  /** The repair to resume, or the key rotation that follows one. */
  readonly underWay: TalosOperation | undefined;
  /** What the engine would do first in this repair. */
  readonly decision: Decision | undefined;
  /** Whether the repair continues earlier work, which may have left the cluster unhealthy. */
  readonly isResumed: boolean;
  /** The first step; absent if there is nothing to do. */
  readonly next: string | undefined;
  /** Whether a node or Kubernetes needs a repair. */
  readonly repairs: boolean;
  /** Whether a key rotation then moves the objects in etcd from retired keys to the current one. */
  readonly movesData: boolean;
}

/** The operation that `ichor config apply` resumes: a repair, or the key rotation that follows one. */
export async function repairToResume({
  store,
  clock,
}: Pick<ClusterContext, 'store' | 'clock'>): Promise<TalosOperation | undefined> {
  const operation = await operationUnderWay(store);
  if (operation === undefined || isRepair(operation.spec)) return operation;
  if (!keepsKey(operation.spec) || expiredCas(await store.readState(), clock.now()).length > 0) return undefined;
  return (await outlivedCa(store, operation)) ? undefined : operation;
}

/** Works out what a repair would do, from the drift that was found and the user's options. */
export function draftRepair(
  found: DriftReport,
  request: ApplyRequest,
  underWay: TalosOperation | undefined,
): RepairDraft {
  const withSpec = (spec: OperationSpec): DriftReport['observation'] => ({
    ...found.observation,
    operation: { ...found.observation.operation, spec },
  });
  const approval = withApprovals(withSpec({ ...REPAIR, ...request.spec }), request.approved ?? [], underWay?.spec);
  const observation = withSpec(approval.spec);
  const isMoving = underWay !== undefined && keepsKey(underWay.spec);
  const movesData = isMoving || (repairOf(found).withOldKeys ?? []).length > 0;
  const decision = isMoving ? undefined : firstStep(observation);
  const isResumed = underWay !== undefined || isUnfinished(observation);
  const first = isResumed ? `resuming ${underWay?.metadata.name ?? 'an earlier repair'}` : decision?.message;
  return {
    ...{ ...found, ...approval, observation, underWay, decision, isResumed, movesData },
    repairs: first !== undefined && !isMoving,
    next: first ?? (movesData ? 'moving the objects in etcd to the current key' : undefined),
  };
}
