import {
  type CaTarget,
  ROTATION_FINALIZER,
  rotationAbandonable,
  sortCaTargets,
  type TalosOperation,
} from '../../api/v1alpha1/index.ts';
import { targetsOf } from '../rotation/ca/decide.ts';
import type { ClusterStore } from '../store/index.ts';
import { OperationError } from './error.ts';
import { operationUnderWay } from './operations.ts';
import type { CaRotationPlan } from './plan/plan.ts';
import { type CaRotationRequest, specOf } from './request.ts';

/** Stores the operation for a plan. Errors: `refused` if the plan is blocked or another operation is active. */
export async function startCaRotation(
  store: ClusterStore,
  plan: Pick<CaRotationPlan, 'request' | 'blocked'>,
  name: string,
): Promise<TalosOperation> {
  if (plan.blocked !== undefined) throw new OperationError('refused', plan.blocked.message, plan.blocked.advice);
  const active = await operationUnderWay(store);
  if (active !== undefined) {
    throw new OperationError(
      'refused',
      `operation ${active.metadata.name} is already in progress`,
      'Finish or abort it first.',
    );
  }
  return store.createOperation({ name, spec: specOf(plan.request), finalizers: [ROTATION_FINALIZER] });
}

const NO_RECORD = { material: undefined, bundleReplaced: false, problems: [], otherOperations: [] };

/** Returns the targets of the operation to resume. Errors: `refused` if the request names different ones. */
export function checkResumable(operation: TalosOperation, request: CaRotationRequest): readonly CaTarget[] {
  const { name } = operation.metadata;
  const { stage, caRotation } = operation.status;
  const targets =
    caRotation.targets.length > 0 ? sortCaTargets(caRotation.targets) : targetsOf({ operation, store: NO_RECORD });
  if (request.isChosen && targets.join() !== request.targets.join()) {
    throw new OperationError(
      'refused',
      `the operation ${name} is under way and replaces ${targets.join(', ')}; ${request.targets.join(', ')} was asked for`,
      `Finish it first (ichor cluster rotate-ca without --ca)${rotationAbandonable(stage, targets).abandonable ? `, or abandon it: ichor operation delete ${name}` : ''}`,
    );
  }
  return targets;
}
