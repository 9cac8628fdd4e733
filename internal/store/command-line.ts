import { shellQuote } from '../../pkg/files/index.ts';

/** A placeholder for the age recipients, which only the user knows because an age file does not list them. */
export const ALL_RECIPIENTS = 'ALL_AGE_RECIPIENTS';

/** An ichor command that can be pasted, with the options that select a store. An import names a directory of its own. */
export function commandLine(args: readonly string[], selection: readonly string[] = []): string {
  return ['ichor', ...args, ...(args.includes('--dir') ? [] : selection)].map(shellQuote).join(' ');
}
