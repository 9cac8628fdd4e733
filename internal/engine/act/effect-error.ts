import { isKubeError } from '../../../pkg/kube/index.ts';
import { isTalosError } from '../../../pkg/talos/index.ts';

/** Whether a failed effect certainly changed nothing, or may have. */
export type EffectOutcome = 'ok' | 'refused' | 'unknown';

/**
 * Ichor refused to perform an effect, because the current state differs from the one that the decision was based on.
 */
export class EffectRefusedError extends Error {
  constructor(message: string) {
    super(message);
    this.name = 'EffectRefusedError';
  }
}

/** Classifies a failed effect. An error that cannot be classified means that the effect may have happened. */
export function outcomeOf(error: unknown): EffectOutcome {
  if (error instanceof EffectRefusedError) return 'refused';
  if (isTalosError(error) || isKubeError(error)) return error.outcome === 'not-done' ? 'refused' : 'unknown';
  return 'unknown';
}
