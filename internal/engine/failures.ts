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
