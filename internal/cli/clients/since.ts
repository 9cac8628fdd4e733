import { CliError } from '../cli-error.ts';
import { secondsOf } from '../duration.ts';

const DURATION = /^(\d{1,9}[dhms]){1,4}$/;
const TIME = /^\d{4}-\d\d-\d\d(T\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d))?$/;

/** Reads `--since`: a duration before `now`, a date in UTC, or a time with its zone. Errors: `usage`. */
export function sinceOf(given: string, now: number): number {
  if (DURATION.test(given)) return Math.max(now - secondsOf('--since', given) * 1_000, 0);
  const time = TIME.test(given) ? Date.parse(given) : Number.NaN;
  if (time <= now) return time;
  const expected = 'a duration such as 90m or 7d, or a past time such as 2026-01-31T09:00:00Z';
  throw new CliError('usage', `--since: expected ${expected}, got ${JSON.stringify(given)}`);
}
