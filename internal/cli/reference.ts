import { type ArgumentSpec, type Command, type OptionSpec, TARGET_OPTIONS } from './command.ts';
import { EXIT_CODES } from './exit-codes.ts';

type Row = readonly [string, string];

/** The text of `docs/reference/cli.md`. */
export function referenceText(commands: readonly Command[]): string {
  const index = commands.map(({ path, summary }): Row => [`[${path.join(' ')}](#ichor-${path.join('-')})`, summary]);
  const exits = Object.values(EXIT_CODES).map(({ code, meaning }): Row => [String(code), meaning]);
  const blocks = [
    '<!-- Generated from internal/cli/commands by `npm run generate`. Do not edit. -->',
    '# CLI reference',
    '[CLI conventions](cli-conventions.md) explains how commands find a cluster, print results and take locks. In a terminal, `-h` shows the common options of a command and `--help` shows all of them.',
    table(['Command', 'Description'], index),
    '## Cluster options',
    table(['Option', 'Description'], TARGET_OPTIONS.map(optionRow)),
    '## Exit codes',
    table(['Code', 'Meaning'], exits),
    ...commands.flatMap(commandBlocks),
  ];
  return `${blocks.join('\n\n')}\n`;
}

function commandBlocks({ path, alias, summary, details, argument, secondArgument, options }: Command): string[] {
  const name = `ichor ${path.join(' ')}`;
  const args = [argument, secondArgument].filter((each) => each !== undefined);
  const selectsCluster = TARGET_OPTIONS.every((option) => options.includes(option));
  const own = selectsCluster ? options.filter((option) => !TARGET_OPTIONS.includes(option)) : options;
  const usage = [name, ...args.map((each) => each.name), '[options]'].join(' ');
  const introduction = [
    `${summary.replace(/^./, (letter) => letter.toUpperCase())}.`,
    ...(alias === undefined ? [] : [`Alias: \`ichor ${path.with(-1, alias).join(' ')}\`.`]),
    ...(selectsCluster ? ['Accepts the [cluster options](#cluster-options).'] : []),
  ];
  return [
    `## ${name}`,
    introduction.join(' '),
    ['```text', usage, ...(details === undefined ? [] : ['', details]), '```'].join('\n'),
    table(['Argument or option', 'Description'], [...args.map((each) => row(each.name, each)), ...own.map(optionRow)]),
  ];
}

function optionRow(option: OptionSpec): Row {
  return row(option.flags, option, option.default);
}

function row(name: string, { summary, choices }: ArgumentSpec | OptionSpec, fallback?: string): Row {
  const notes = [
    ...(choices === undefined ? [] : [`one of ${choices.map((each) => `\`${each}\``).join(', ')}`]),
    ...(fallback === undefined ? [] : [`default \`${fallback}\``]),
  ];
  return [`\`${name}\``, [summary.replaceAll(/[<*~$]/g, '\\$&'), ...notes].join('; ')];
}

function table(heading: Row, rows: readonly Row[]): string {
  const line = (cells: Row): string => `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
  return [line(heading), '|---|---|', ...rows.map(line)].join('\n');
}
