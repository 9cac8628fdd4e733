import { type TalosOperation, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import type { ClusterStore } from '../../store/index.ts';
import { readPartialRotation } from '../../store/source-bundle.ts';
import { CliError, explainError } from '../cli-error.ts';

/**
 * Whether a finished `--to` rotation installed temporary, generated secrets, so that a second rotation must install the
 * `--to` bundle. This can happen when recovering from a lost rotation.
 */
export async function wasInterim(store: ClusterStore, operation: TalosOperation): Promise<boolean> {
  if (operation.spec.rotation?.to === undefined) return false;
  const partial = await readPartialRotation(store, (await store.readState()).bundle);
  return targetsOfOperation(operation).some((target) => partial?.remaining.includes(target));
}

/**
 * Rethrows an error of the second of two `--to` rotations. A refusal becomes `check-failed`, because a refusal means
 * that nothing was changed, and the first rotation has completed.
 */
export function afterInterim(error: unknown): never {
  const { exit, message, advice } = explainError(error);
  if (exit !== 'refused') throw error;
  const rest = [advice ?? [], 'The first rotation is complete, and its generated secrets stay in use.'].flat();
  throw new CliError(
    'check-failed',
    `the second rotation, to your bundle, was refused: ${message}`,
    rest.join('\n'),
    error,
  );
}
