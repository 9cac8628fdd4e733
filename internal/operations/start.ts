import {
  type CaTarget,
  type OperationSpec,
  ROTATION_FINALIZER,
  rotationAbandonable,
  sortCaTargets,
  type TalosOperation,
} from '../../api/v1alpha1/index.ts';
import { targetsOf } from '../rotation/ca/needs.ts';
import type { ClusterStore } from '../store/index.ts';
import { OperationError } from './error.ts';
import { isResumedBy, operationUnderWay, resumeCommand } from './operations.ts';
import type { CaRotationPlan } from './plan/plan.ts';
import { type CaRotationRequest, specOf } from './request.ts';

/** Stores the operation for a plan. Errors: `refused` if the plan is blocked or another operation is active. */
export async function startOperation(
  store: ClusterStore,
  plan: Pick<CaRotationPlan, 'blocked'> & { readonly spec: OperationSpec },
  name: string,
  annotations: Readonly<Record<string, string>> = {},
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
  return store.createOperation({ name, annotations, spec: plan.spec, finalizers: [ROTATION_FINALIZER] });
}

/** Stores the operation for a CA rotation plan. See {@link startOperation}. */
export function startCaRotation(
  store: ClusterStore,
  { request, blocked }: Pick<CaRotationPlan, 'request' | 'blocked'>,
  name: string,
  annotations?: Readonly<Record<string, string>>,
): Promise<TalosOperation> {
  return startOperation(store, { spec: specOf(request), blocked }, name, annotations);
}

const NO_RECORD = { material: undefined, bundleReplaced: false, problems: [], otherOperations: [] };

/** Returns the targets of the operation to resume. Errors: `refused` if the request names different ones. */
export function checkResumable(operation: TalosOperation, request: CaRotationRequest): readonly CaTarget[] {
  const { name } = operation.metadata;
  if (!isResumedBy(operation, 'cluster rotate-ca')) {
    throw new OperationError(
      'refused',
      `operation ${name} is in progress and is not a CA rotation`,
      `Finish it first with ${resumeCommand(operation)}.`,
    );
  }
  const { stage, caRotation } = operation.status;
  const targets =
    caRotation.targets.length > 0 ? sortCaTargets(caRotation.targets) : targetsOf({ operation, store: NO_RECORD });
  if (request.isChosen && targets.join() !== request.targets.join()) {
    throw new OperationError(
      'refused',
      `the operation ${name} is already rotating ${targets.join(', ')}, but you requested ${request.targets.join(', ')}`,
      `Finish it first (ichor cluster rotate-ca without --ca)${rotationAbandonable(stage, targets).abandonable ? `, or abort it: ichor operation abort ${name}` : ''}`,
    );
  }
  return targets;
}
