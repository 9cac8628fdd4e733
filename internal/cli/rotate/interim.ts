import { type TalosOperation, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import type { ClusterStore } from '../../store/index.ts';
import { readPartialRotation } from '../../store/source-bundle.ts';
import { CliError, explainError } from '../cli-error.ts';

/** Whether a finished rotation to a bundle has ended on generated secrets, as the first one after a lost rotation may. */
export async function wasInterim(store: ClusterStore, operation: TalosOperation): Promise<boolean> {
  if (operation.spec.rotation?.to === undefined) return false;
  const partial = await readPartialRotation(store, (await store.readState()).bundle);
  return targetsOfOperation(operation).some((target) => partial?.remaining.includes(target));
}

/** Rethrows an error of the second rotation. A refusal would say that nothing was changed, which is no longer true. */
export function afterInterim(error: unknown): never {
  const { exit, message, advice } = explainError(error);
  if (exit !== 'refused') throw error;
  const problem = `the first rotation is complete, but the one to your bundle was refused: ${message}`;
  throw new CliError('check-failed', problem, advice?.replace(/Nothing was changed\. ?/, ''), error);
}
