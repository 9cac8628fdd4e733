import { isKubeError } from '../../../pkg/kube/index.ts';
import { isTalosError } from '../../../pkg/talos/index.ts';

/** How an action ended: it succeeded, it failed and certainly changed nothing, or it may have changed something. */
export type EffectOutcome = 'ok' | 'refused' | 'unknown';

/** Ichor refused to perform an action, because the state has changed since the engine chose that action. */
export class EffectRefusedError extends Error {
  constructor(message: string) {
    super(message);
    this.name = 'EffectRefusedError';
  }
}

/** Whether an action that threw `error` certainly changed nothing (`refused`) or may have taken effect (`unknown`). */
export function outcomeOf(error: unknown): EffectOutcome {
  if (error instanceof EffectRefusedError) return 'refused';
  if (isTalosError(error) || isKubeError(error)) return error.outcome === 'not-done' ? 'refused' : 'unknown';
  return 'unknown';
}
