import type { OperationStatus } from '../../api/v1alpha1/index.ts';
import { saysTheSame } from './report/report.ts';

/** How often the same call has failed in a row. */
export interface Failures {
  text: string;
  count: number;
}

const FINGERPRINT_OR_TIME = /\b[0-9a-f]{64}\b|\d{4}-\d\d-\d\dT[\d:.]+Z/g;

/**
 * Counts one more failure, and says how many there were in a row. Seconds that a message counts make it no other one,
 * nor do the fingerprint and the dates of a CA that is made anew for every try.
 */
export function countFailure(failures: Failures, message: string): number {
  const text = message.replace(FINGERPRINT_OR_TIME, '');
  failures.count = saysTheSame(failures.text, text) ? failures.count + 1 : 1;
  failures.text = text;
  return failures.count;
}

/** After this many failures of one step, for any causes, the operation reports that it is blocked. */
const FAILURES_OF_A_STEP = 8;

/**
 * Whether a step keeps failing, although never twice in the same way. The history shows that even if the process has
 * restarted in between. `step` is the message of the decision, which is written before each try.
 */
export function keepsFailing({ history }: OperationStatus, step: string): boolean {
  const lastProgress = history.findLastIndex(
    ({ reason, message }) => reason !== 'CallFailed' && reason !== 'NotQuiescent' && !saysTheSame(message, step),
  );
  return history.slice(lastProgress + 1).filter(({ reason }) => reason === 'CallFailed').length >= FAILURES_OF_A_STEP;
}
