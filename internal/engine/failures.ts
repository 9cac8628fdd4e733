import type { OperationStatus, Reason } from '../../api/v1alpha1/index.ts';

/** How many effects have failed since one succeeded. Unknown until this process has performed one. */
export interface Failures {
  count?: number;
}

/** The failures that the history shows for a step. They count too, so a process that keeps restarting still blocks. */
export function storedFailures({ history }: Pick<OperationStatus, 'history'>, step: Reason): number {
  const lastProgress = history.findLastIndex(({ reason }) => !['CallFailed', 'NotQuiescent', step].includes(reason));
  return history.slice(lastProgress + 1).filter(({ reason }) => reason === 'CallFailed').length;
}
