import { CliError } from './cli-error.ts';
import { type OptionValues, text } from './command.ts';

/** An option that is a whole number from 1 to `most`. Errors: `usage`. */
export function countOption(options: OptionValues, name: string, most: number): number | undefined {
  const value = text(options, name);
  if (value === undefined) return undefined;
  if (/^[1-9]\d*$/.test(value) && Number(value) <= most) return Number(value);
  throw new CliError('usage', `--${name} must be a whole number from 1 to ${most}, not ${JSON.stringify(value)}`);
}
