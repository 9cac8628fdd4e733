import { isRepair, type TalosOperation } from '../../../api/v1alpha1/index.ts';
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

/** Who gets the cluster when the controller stops an unfinished operation. */
export type Successor = 'cli' | 'operation';

/** Whom the operation that has run for `elapsedMs` should make way for, if anyone. */
export async function shouldYield(
  { operations, clusters, allowedHooks }: ControllerContext,
  store: KubernetesStore,
  operation: TalosOperation,
  elapsedMs: number,
): Promise<Successor | undefined> {
  const { metadata, spec, status } = operation;
  if (metadata.deletionTimestamp !== undefined) return undefined;
  // Only `ichor config apply --trust-retired-ca` may repair a node on a retired Talos CA, and it needs the Lease.
  if (isRepair(spec) && status.phase === 'Paused' && status.reason === 'MachineUntrusted') return 'cli';
  if (!isSetAside(operation)) return undefined;
  const others = operations.ofCluster(store).filter((each) => each.metadata.uid !== metadata.uid);
  const next = nextOperation(others, clusters.get(store), allowedHooks);
  if (next === undefined || ((isSetAside(next) || isRefused(next)) && elapsedMs < TURN_MS)) return undefined;
  return (await readRecordOwner(store)) === metadata.uid ? undefined : 'operation';
}
