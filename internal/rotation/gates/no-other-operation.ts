import type { Context } from '../context.ts';
import type { Blocker } from '../decision.ts';

/** One operation per cluster at a time. */
export function noOtherOperation(context: Context): Blocker | undefined {
  const others = context.observation.store.otherOperations;
  const message = `${others.join(', ')} is already in progress on this cluster`;
  return others.length === 0 ? undefined : { reason: 'ForeignOperation', message };
}
