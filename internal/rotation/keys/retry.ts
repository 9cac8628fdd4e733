import { elapsedSince } from '../context.ts';
import type { KeyContext } from './context.ts';

/** When something was tried, and at which generation of the operation. */
export interface Attempt {
  readonly time: string;
  readonly generation?: number | undefined;
}

/** Whether to try again: after a delay, or at once if the operator has probably fixed something and resumed. */
export function isRetryDue(
  { observation, shared }: KeyContext,
  { time, generation }: Attempt,
  afterMs: number,
): boolean {
  const isEdited = generation !== undefined && generation !== observation.operation.metadata.generation;
  return isEdited || Date.parse(time) < observation.watchedSince || elapsedSince(shared, time) >= afterMs;
}
