import { shellQuote } from '../../pkg/files/index.ts';

/** Stands for recipients that only the user knows: an age file does not name them. */
export const ALL_RECIPIENTS = 'ALL_AGE_RECIPIENTS';

/** An ichor command that can be pasted, with the options that select a store. An import names a directory of its own. */
export function commandLine(args: readonly string[], selection: readonly string[] = []): string {
  return ['ichor', ...args, ...(args.includes('--dir') ? [] : selection)].map(shellQuote).join(' ');
}
