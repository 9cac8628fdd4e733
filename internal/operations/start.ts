import { ROTATION_FINALIZER, restartPolicyOf, type TalosOperation } from '../../api/v1alpha1/index.ts';
import { copyAnnotations } from '../rotation/owner-steps/copies.ts';
import { isOvertakenBy } from '../rotation/queue.ts';
import type { ClusterStore } from '../store/index.ts';
import { saveSourceBundle } from '../store/source-bundle.ts';
import { notItsTurn } from './admission/rotation.ts';
import { OperationError } from './error.ts';
import { changeSpec, draftOperation, operationUnderWay } from './operations.ts';
import type { RotationPlan } from './plan/plan.ts';
import { earlierResponseAnnotation, leakAnnotation } from './recovery/declaration.ts';
import { dropOperation } from './recovery/leftovers.ts';
import { ignoreSource } from './source/file.ts';

/** Stores the operation for a plan. Errors: `refused` if the plan is blocked or must not wait for the active operation. */
export async function startOperation(
  store: ClusterStore,
  plan: Pick<RotationPlan, 'blocked' | 'spec' | 'source' | 'copies'>,
  name: string,
  annotations: Readonly<Record<string, string>> = {},
): Promise<TalosOperation> {
  if (plan.blocked !== undefined) throw new OperationError('refused', plan.blocked.message, plan.blocked.advice);
  const ahead = await operationUnderWay(store);
  // Check again for an operation in progress, because one may have started since the plan was made.
  const late = await notItsTurn({ store }, draftOperation(plan.spec, 0));
  if (late !== undefined) throw new OperationError('refused', late.message, 'Finish or abort it first.');
  await ignoreSource(store, plan.spec, plan.source);
  // Save a copy of the `--to` bundle, unless it is in a Secret, which the controller copies itself.
  if (plan.source && plan.spec.rotation?.to?.secretRef === undefined) await saveSourceBundle(store, plan.source);
  // A queued operation gets no finalizer: it has nothing to undo, and its abort must not touch the running one's
  // records.
  const created = await store.createOperation({
    name,
    annotations: {
      ...annotations,
      ...copyAnnotations(plan.copies),
      ...(await leakAnnotation(store, plan, name)),
      ...(await earlierResponseAnnotation(store, plan)),
    },
    spec: plan.spec,
    finalizers: ahead ? [] : [ROTATION_FINALIZER],
  });
  // The controller ends overtaken responses itself, and keeps the objects, because a GitOps tool would recreate them.
  for (const each of store.directory === undefined ? [] : await store.listOperations())
    if (isOvertakenBy(each, created)) await dropOperation(store, each);
  // An outdated CRD fills in its own default for a spec that names no restart policy.
  const restartWorkloads = restartPolicyOf(plan.spec);
  return restartPolicyOf(created.spec) === restartWorkloads ? created : changeSpec(store, name, { restartWorkloads });
}
