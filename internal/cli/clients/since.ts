import { CliError } from '../cli-error.ts';
import { parseSeconds } from '../duration.ts';

const TIME = /^\d{4}-\d\d-\d\d(T\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d))?$/;

/** Reads `--since`: a duration before `now`, a date in UTC, or a time with its zone. Errors: `usage`. */
export function sinceOf(given: string, now: number): number {
  const seconds = parseSeconds(given);
  if (seconds !== undefined) return Math.max(now - seconds * 1_000, 0);
  const time = TIME.test(given) ? Date.parse(given) : Number.NaN;
  if (time <= now) return time;
  const expected = 'a duration such as 90m or 7d, or a past time such as 2026-01-31T09:00:00Z';
  throw new CliError('usage', `--since: expected ${expected}, got ${JSON.stringify(given)}`);
}
