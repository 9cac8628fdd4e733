import type { OperationStatus } from '../../api/v1alpha1/index.ts';
import { DEFAULT_SETTINGS } from './context.ts';
import type { Reading } from './observation.ts';
import { isBlocked } from './queue.ts';

/** Whether a value is unknown because its call timed out. */
export function hasTimedOut(reading: Reading<unknown> | undefined): boolean {
  return reading?.known === false && reading.timedOut === true;
}

/** Begins the advice for nodes that timed out. What to do if they are off follows it. */
export function timeoutText(names: string): string {
  return `The calls to ${names} timed out, so this host or the network may only be slow. If that lasts,`;
}

/**
 * Whether an operation is blocked, or has reported nothing new for as long as it waits before a block. A timeout counts
 * only if the operation has met it too.
 */
export function hasLasted(status: OperationStatus, now: number, isOnlyTimeout: boolean): boolean {
  if (isBlocked({ status })) return true;
  const sinceMs = now - Date.parse(status.history.at(-1)?.time ?? '');
  return sinceMs >= DEFAULT_SETTINGS.graceMs && (!isOnlyTimeout || status.subject?.error !== undefined);
}
