import { shellQuote } from '../../pkg/files/index.ts';

/** A placeholder for the age recipients, which only the user knows because an age file does not list them. */
export const ALL_RECIPIENTS = 'ALL_AGE_RECIPIENTS';

/**
 * Formats an ichor command for pasting into a shell. It appends `selection`, the options that select a store, unless
 * the command has its own `--dir`, as an import does.
 */
export function commandLine(args: readonly string[], selection: readonly string[] = []): string {
  return ['ichor', ...args, ...(args.includes('--dir') ? [] : selection)].map(shellQuote).join(' ');
}
