import { isRepair, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import type { OperationResource } from '../../../api/v1alpha1/resources/index.ts';
import { expiredCas, outlivedCa } from '../../engine/expired-cas.ts';
import type { Reconciled } from '../../engine/index.ts';
import { blocksNothing } from '../../rotation/queue.ts';
import { startBlocker } from '../../rotation/refused-targets.ts';
import { readRecordOwner } from '../../store/key-record.ts';
import type { KubernetesStore } from '../../store/kubernetes/index.ts';
import { isBundleProblem } from '../bundle-problem.ts';
import type { ControllerContext } from '../context.ts';
import { isRunning, nextOperation } from './order.ts';

/** How long an operation that is blocked in preflight is retried before the next blocked operation is tried. */
const TURN_MS = 120_000;

/** The uid of the operation that has already stored its new keys, if that affects which operation goes next. */
export async function keyOwnerAmong(
  store: KubernetesStore,
  operations: readonly OperationResource[],
): Promise<string | undefined> {
  try {
    return operations.some((each) => isRunning(each) && blocksNothing(each)) ? await readRecordOwner(store) : undefined;
  } catch (error) {
    // Ignore an unusable bundle here. No operation can run without it, and the next one to be tried reports why.
    if (isBundleProblem(error)) return undefined;
    throw error;
  }
}

/** Who runs next when the controller sets an unfinished operation aside: the CLI, or another operation. */
export type Successor = 'cli' | 'operation';

/** Whether an operation that has run for `elapsedMs` should yield, and if so, to the CLI or to another operation. */
export async function shouldYield(
  { operations, clusters, allowedHooks, clock, settings }: ControllerContext,
  store: KubernetesStore,
  { operation, observation }: Reconciled,
  elapsedMs: number,
): Promise<Successor | undefined> {
  const { metadata, spec, status } = operation;
  // Only the CLI replaces an expired CA, and it needs the Lease.
  if (observation.machinesIncomplete !== undefined && (await awaitsNewCa(store, operation, clock.now()))) return 'cli';
  if (metadata.deletionTimestamp !== undefined) return undefined;
  // Only `ichor config apply --trust-retired-ca` may repair a node on a retired Talos CA, and it needs the Lease.
  if (isRepair(spec) && status.phase === 'Paused' && status.reason === 'MachineUntrusted') return 'cli';
  if (!blocksNothing(operation) || (await readRecordOwner(store)) === metadata.uid) return undefined;
  // Yield if the operation is paused or cannot start. Its start checks are then retried, with the Lease free in
  // between.
  if (spec.paused || startBlocker(observation, settings) !== undefined) return 'operation';
  const others = operations.ofCluster(store).filter((each) => each.metadata.uid !== metadata.uid);
  const next = nextOperation(others, clusters.get(store), allowedHooks);
  return next === undefined || (blocksNothing(next) && elapsedMs < TURN_MS) ? undefined : 'operation';
}

/** Whether a CA has expired, or a rotation is blocked until a repair brings the replacement CA to the nodes. */
async function awaitsNewCa(store: KubernetesStore, operation: TalosOperation, now: number): Promise<boolean> {
  if (expiredCas(await store.readState(), now).length > 0) return true;
  return operation.status.phase === 'Paused' && (await outlivedCa(store, operation));
}
