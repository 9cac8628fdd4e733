import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import type { OperationResource } from '../../../api/v1alpha1/resources/index.ts';
import { isRefused, isSetAside } from '../../rotation/queue.ts';
import { readRecordOwner } from '../../store/key-record.ts';
import type { KubernetesStore } from '../../store/kubernetes/index.ts';
import { isBundleProblem } from '../bundle-problem.ts';
import type { ControllerContext } from '../context.ts';
import { nextOperation } from './order.ts';

/** How long one blocked preflight is retried before the next blocked one gets its turn. */
const TURN_MS = 120_000;

/** The owner of the pending keys, if that affects the order of these operations. */
export async function keyOwnerAmong(
  store: KubernetesStore,
  operations: readonly OperationResource[],
): Promise<string | undefined> {
  try {
    return operations.some(isSetAside) ? await readRecordOwner(store) : undefined;
  } catch (error) {
    // No operation runs without the bundle, and the one that is tried reports why.
    if (isBundleProblem(error)) return undefined;
    throw error;
  }
}

/** Whether the operation that has run for `elapsedMs` should let another one run. */
export async function shouldYield(
  { operations, clusters, allowedHooks }: ControllerContext,
  store: KubernetesStore,
  operation: TalosOperation,
  elapsedMs: number,
): Promise<boolean> {
  if (!isSetAside(operation)) return false;
  const { uid } = operation.metadata;
  const others = operations.ofCluster(store).filter(({ metadata }) => metadata.uid !== uid);
  const next = nextOperation(others, clusters.get(store), allowedHooks);
  if (next === undefined || ((isSetAside(next) || isRefused(next)) && elapsedMs < TURN_MS)) return false;
  return operation.metadata.deletionTimestamp === undefined && (await readRecordOwner(store)) !== uid;
}
