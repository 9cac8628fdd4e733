import { type ArgumentSpec, type Command, type OptionSpec, TARGET_OPTIONS } from './command.ts';
import { EXIT_CODES } from './exit-codes.ts';

type Row = readonly [string, string];

/** The text of `docs/reference/cli.md`. */
export function referenceText(commands: readonly Command[]): string {
  const groups = Map.groupBy(commands, ({ path }) => path.slice(0, -1)[0] ?? 'Other');
  const index = [...groups].map(([group, members]): Row => [group, members.map(shortLink).join(', ')]);
  const exits = Object.values(EXIT_CODES).map(({ code, meaning }): Row => [String(code), meaning]);
  const blocks = [
    '<!-- Generated from internal/cli/commands by `npm run generate`. Do not edit. -->',
    '# CLI reference',
    '[CLI conventions](cli-conventions.md) explains how commands find a cluster, print results and take locks. In a terminal, `-h` shows the common options of a command and `--help` shows all of them.',
    table(['Group', 'Commands'], index),
    '## Cluster options',
    table(['Option', 'Description'], TARGET_OPTIONS.map(optionRow)),
    '## Exit codes',
    table(['Code', 'Meaning'], exits),
    ...commands.flatMap((command) => commandBlocks(command, commands)),
  ];
  return `${blocks.join('\n\n')}\n`;
}

function commandBlocks(command: Command, all: readonly Command[]): string[] {
  const { path, alias, summary, details, argument, secondArgument } = command;
  const name = `ichor ${path.join(' ')}`;
  const args = [argument, secondArgument].filter((each) => each !== undefined);
  const described = Map.groupBy(ownOptions(command), (option) => firstWith(option, all) ?? command);
  const rows = [...args.map((each) => row(each.name, each)), ...(described.get(command) ?? []).map(optionRow)];
  const usage = [name, ...args.map((each) => each.name), '[options]'].join(' ');
  const introduction = [
    `${summary.replace(/^./, (letter) => letter.toUpperCase())}.`,
    ...(alias === undefined ? [] : [`Alias: \`ichor ${path.with(-1, alias).join(' ')}\`.`]),
    ...(selectsCluster(command) ? ['Accepts the [cluster options](#cluster-options).'] : []),
  ];
  return [
    `## ${name}`,
    introduction.join(' '),
    ['```text', usage, ...(details === undefined ? [] : ['', details]), '```'].join('\n'),
    ...(rows.length === 0 ? [] : [table(['Argument or option', 'Description'], rows)]),
    ...[...described]
      .filter(([other]) => other !== command)
      .map(([other, shared]) => `Options as in ${link(other.path)}: ${shared.map(nameOf).join(', ')}.`),
  ];
}

function selectsCluster({ options }: Command): boolean {
  return TARGET_OPTIONS.every((option) => options.includes(option));
}

/** A command's options, without the cluster options if it takes all of those. */
function ownOptions(command: Command): readonly OptionSpec[] {
  return command.options.filter((option) => !selectsCluster(command) || !TARGET_OPTIONS.includes(option));
}

/** The first command that has this option with the same description. Later ones refer to it. */
function firstWith(option: OptionSpec, commands: readonly Command[]): Command | undefined {
  const text = optionRow(option).join();
  return commands.find((command) => ownOptions(command).some((each) => optionRow(each).join() === text));
}

function nameOf({ flags }: OptionSpec): string {
  return `\`${/--[\w-]+/.exec(flags)?.[0] ?? flags}\``;
}

function link(path: readonly string[], from = 0): string {
  return `[${path.slice(from).join(' ')}](#ichor-${path.join('-')})`;
}

/** A link that leaves out the command's group. */
function shortLink({ path }: Command): string {
  return link(path, path.length > 1 ? 1 : 0);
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
