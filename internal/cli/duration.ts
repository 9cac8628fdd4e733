import { CliError } from './cli-error.ts';

const UNIT_SECONDS: Readonly<Record<string, number>> = { s: 1, m: 60, h: 3_600, d: 86_400 };

/** Reads a duration such as `90s`, `168h` or `1d12h`. Errors: `usage`. */
export function secondsOf(name: string, given: string): number {
  const seconds = parseSeconds(given);
  if (seconds !== undefined) return seconds;
  throw new CliError('usage', `${name}: expected a duration such as 30m, 168h or 7d, got "${given}"`);
}

/** As {@link secondsOf}, for an option that words its own error. `undefined` if the text is no duration. */
export function parseSeconds(given: string): number | undefined {
  if (!/^(\d{1,9}[smhd]){1,4}$/.test(given)) return undefined;
  return [...given.matchAll(/(\d+)(\w)/g)].reduce(
    (sum, [, count, unit = '']) => sum + Number(count) * (UNIT_SECONDS[unit] ?? 0),
    0,
  );
}
