import type { CommandText } from '../../api/v1alpha1/index.ts';
import { shellQuote } from '../../pkg/files/index.ts';
import type { Invocation } from './command.ts';
import { COMMANDS } from './commands/index.ts';
import { selectionOf, type Target } from './open-target.ts';

/** Writes the commands of remedies for this cluster, safe to paste. Each gets only the options that it accepts. */
export function remedyCommands(invocation: Pick<Invocation, 'options'>, target: Target): CommandText {
  const selection = selectionOf(invocation, target);
  return (args) => {
    const { options = [] } = COMMANDS.find(({ path }) => path.every((word, index) => word === args[index])) ?? {};
    const accepted = new Set(options.flatMap(({ flags }) => flags.split(/[ ,]+/)));
    // The selection is a list of flags, each followed by its value.
    const kept = selection.filter((_, index) => accepted.has(selection[index - (index % 2)] ?? ''));
    return ['ichor', ...args, ...kept].map(shellQuote).join(' ');
  };
}
