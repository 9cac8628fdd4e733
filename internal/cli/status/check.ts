import { CliError } from '../cli-error.ts';
import { flag, type OptionValues, text } from '../command.ts';

export const DAY_MS = 86_400_000;

/** With `--check`, the time before which no certificate may expire. */
export function expiryLimit(options: OptionValues, now: number): number | undefined {
  const days = text(options, 'expiryDays');
  if (days !== undefined && !/^\d+$/.test(days)) throw new CliError('usage', '--expiry-days must be a whole number');
  if (flag(options, 'check')) return now + Number(days ?? 30) * DAY_MS;
  if (days !== undefined) throw new CliError('usage', '--expiry-days requires --check');
  return undefined;
}
