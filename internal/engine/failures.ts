import type { OperationStatus, Reason } from '../../api/v1alpha1/index.ts';
import type { Effect } from '../rotation/decision.ts';

/** How many of the engine's actions have failed in a row. `count` is unset until this process has tried an action. */
export interface Failures {
  count?: number;
}

/** Counts a step's recent failures in the status history, so that the failure limit also holds across restarts. */
export function storedFailures({ history }: Pick<OperationStatus, 'history'>, step: Reason): number {
  const lastProgress = history.findLastIndex(({ reason }) => !['CallFailed', 'NotQuiescent', step].includes(reason));
  return history.slice(lastProgress + 1).filter(({ reason }) => reason === 'CallFailed').length;
}

/** The start of the message that reports a failure of this action. */
export function failurePrefix(effect: Effect): string {
  return 'machine' in effect ? `${effect.kind} on ${effect.machine}: ` : `${effect.kind}: `;
}

/** Whether the status reports a failure of this action, whatever its reason. */
export function reportsFailureOf({ message }: Pick<OperationStatus, 'message'>, effect: Effect): boolean {
  return message.startsWith(failurePrefix(effect));
}
