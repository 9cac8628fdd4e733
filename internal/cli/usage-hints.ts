import { shellQuote } from '../../pkg/files/index.ts';
import type { Command, OptionSpec } from './command.ts';

/**
 * For an incomplete command: those below it. For an unknown one: those that have one of its words as a verb, such as
 * `cluster rotate` for `rotate`.
 */
export function commandHint(argv: readonly string[], commands: readonly Command[]): string | undefined {
  const words = leadingWords(argv);
  const below = commands.filter(({ path }) => words.length > 0 && words.every((word, at) => word === path[at]));
  if (below.length > 0) return listing(`ichor ${words.join(' ')} needs a command before its options:`, below);
  const typed = words.slice(0, 2);
  const verbsOf = ({ path, alias }: Command): string[] =>
    [...path.slice(1), alias ?? []].flat().flatMap((verb) => [verb, ...verb.split('-')]);
  const matches = commands.filter((command) => typed.some((word) => verbsOf(command).includes(word)));
  if (matches.length === 0 || matches.some(({ path }) => path[0] === typed[0] && path[1] === typed[1]))
    return undefined;
  return listing('Did you mean:', matches);
}

function listing(title: string, commands: readonly Command[]): string {
  return [title, ...commands.map(({ path }) => `  ichor ${path.join(' ')}`)].join('\n');
}

/** The option with which each rotate command selects its secrets. */
const TARGET_FLAGS = ['--only', '--ca', '--key'];

/** For an option that people bring from another tool or command: what this command takes in its place. */
export function optionHint(argv: readonly string[], { path, options }: Command): string | undefined {
  const words = splitValues(argv);
  const specOf = (name: string): OptionSpec | undefined => options.find((each) => isNamed(each, name));
  const isForeign = (name: string): boolean => words.includes(name) && specOf(name) === undefined;
  if (isForeign('--talosconfig') && specOf('--dir'))
    return 'This command uses the talosconfig of a cluster directory (--dir). To create one, run: ichor cluster import --talosconfig FILE --dir DIRECTORY';
  if (isForeign('--follow') && path[0] === 'operation')
    return 'Omit --follow. Then, to follow a rotation in progress, run its rotate command again with --follow.';
  const selects = path[1]?.startsWith('rotate') ? TARGET_FLAGS.find(specOf) : undefined;
  if (selects !== undefined && TARGET_FLAGS.some(isForeign))
    return `This command selects its secrets with ${selects}.${selects === '--only' ? '' : ' For any of the nine, use ichor cluster rotate --only.'}`;
  const format = words.find((_, at) => ['-o', '--output'].includes(words[at - 1] ?? ''));
  if (format === undefined || specOf('--output')?.choices?.includes(format) !== false) return undefined;
  // The --to of a rotation is a file to read.
  const writesFile = specOf('--to') !== undefined && specOf('--dry-run') === undefined;
  return writesFile ? `-o selects a format. To name the file, use --to ${shellQuote(format)}` : undefined;
}

function splitValues(argv: readonly string[]): string[] {
  return argv.flatMap((word) => /^(--[\w-]+)=(.*)$/.exec(word)?.slice(1) ?? word);
}

function isNamed({ flags }: OptionSpec, name: string): boolean {
  return flags.split(/[ ,]+/).includes(name);
}

/** A list option whose items may have been separated with spaces, so that the second was read as the NAME argument. */
export interface SpacedList {
  readonly hint: string;
  /** Whether every item is a known value of the option. */
  readonly isLikely: boolean;
}

/** Finds such an option. It is no error in itself, because a cluster may be named `kubernetes`. */
export function spacedList(argv: readonly string[], command: Command | undefined): SpacedList | undefined {
  const words = splitValues(argv);
  for (const [at, word] of words.entries()) {
    const option = command?.options.find((each) => each.isList && isNamed(each, word));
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
