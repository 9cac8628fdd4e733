import { ROTATION_FINALIZER, type TalosOperation } from '../../api/v1alpha1/index.ts';
import { isLeakResponse } from '../rotation/queue.ts';
import type { ClusterStore } from '../store/index.ts';
import { saveSourceBundle } from '../store/source-bundle.ts';
import { OperationError } from './error.ts';
import { operationUnderWay } from './operations.ts';
import type { RotationPlan } from './plan/plan.ts';
import { openResponse } from './recovery/escalate.ts';

/** Stores the operation for a plan. Errors: `refused` if the plan is blocked or must not wait for the active operation. */
export async function startOperation(
  store: ClusterStore,
  plan: Pick<RotationPlan, 'blocked' | 'spec' | 'source'>,
  name: string,
  annotations: Readonly<Record<string, string>> = {},
): Promise<TalosOperation> {
  if (plan.blocked !== undefined) throw new OperationError('refused', plan.blocked.message, plan.blocked.advice);
  const ahead = await operationUnderWay(store);
  const active = isLeakResponse(plan) ? await openResponse(store) : ahead;
  if (active !== undefined) {
    throw new OperationError(
      'refused',
      `operation ${active.metadata.name} is already in progress`,
      'Finish or abort it first.',
    );
  }
  // The controller copies a Secret itself.
  if (plan.source && plan.spec.rotation?.to?.secretRef === undefined) await saveSourceBundle(store, plan.source);
  // One that waits has nothing to undo, and its abort must not touch the records of the one ahead.
  return store.createOperation({ name, annotations, spec: plan.spec, finalizers: ahead ? [] : [ROTATION_FINALIZER] });
}
