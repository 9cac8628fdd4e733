import { shellQuote } from '../../pkg/files/index.ts';
import type { Command } from './command.ts';

/** For an unknown command: the commands that have one of its words as a verb, such as `cluster rotate` for `rotate`. */
export function commandHint(argv: readonly string[], commands: readonly Command[]): string | undefined {
  const typed = leadingWords(argv).slice(0, 2);
  const verbsOf = ({ path, alias }: Command): string[] =>
    [...path.slice(1), alias ?? []].flat().flatMap((verb) => [verb, ...verb.split('-')]);
  const matches = commands.filter((command) => typed.some((word) => verbsOf(command).includes(word)));
  if (matches.length === 0 || matches.some(({ path }) => path[0] === typed[0] && path[1] === typed[1]))
    return undefined;
  return ['Did you mean:', ...matches.map(({ path }) => `  ichor ${path.join(' ')}`)].join('\n');
}

/** A list option whose items may have been separated with spaces, so that the second was read as the NAME argument. */
export interface SpacedList {
  readonly hint: string;
  /** Whether every item is a known value of the option. */
  readonly isLikely: boolean;
}

/** Finds such an option. It is no error in itself, because a cluster may be named `kubernetes`. */
export function spacedList(argv: readonly string[], command: Command | undefined): SpacedList | undefined {
  const words = argv.flatMap((word) => /^(--[\w-]+)=(.*)$/.exec(word)?.slice(1) ?? word);
  for (const [at, word] of words.entries()) {
    const option = command?.options.find(({ flags, isList }) => isList && flags.split(/[ ,]+/).includes(word));
    const values = leadingWords(words.slice(at + 1));
    if (option === undefined || !/\S +\S/.test(values.join(' '))) continue;
    const items = values.flatMap((value) => value.split(/[ ,]/)).filter((item) => item !== '');
    return {
      hint: `To give several values, separate them with commas and no spaces: ${word} ${shellQuote(items.join())}`,
      isLikely: items.every((item) => option.listOf?.includes(item)),
    };
  }
  return undefined;
}

function leadingWords(words: readonly string[]): readonly string[] {
  const end = words.findIndex((word) => word.startsWith('-'));
  return end < 0 ? words : words.slice(0, end);
}
