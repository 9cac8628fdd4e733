import { styleText } from 'node:util';
import { Argument, Command as CommanderCommand, CommanderError, Option } from 'commander';
import { ClusterNameError } from '../operations/cluster-name.ts';
import { CliError, type Explained, explainError, lacksTalosconfig } from './cli-error.ts';
import { type Command, flag, type OptionSpec, text } from './command.ts';
import { COMMANDS, NOUNS } from './commands/index.ts';
import type { CliEnvironment } from './environment.ts';
import { type ExitName, exitCode } from './exit-codes.ts';
import { reflowFor, wrapFor } from './layout/wrap.ts';
import { optionGroups } from './option-groups.ts';
import { createOutput, mayColor, type OutputFormat } from './output.ts';
import { withOwnPod } from './own-pod.ts';
import { withNotices } from './progress/watched-environment.ts';
import { programHelp, shortHelp } from './short-help.ts';
import { runWithinTimeout } from './timeout.ts';
import { commandHint, optionHint, type SpacedList, spacedList } from './usage-hints.ts';

/**
 * Runs one command line.
 *
 * @param argv what follows the program's name
 * @returns the exit code; see `EXIT_CODES`
 */
export async function runCli(
  argv: readonly string[],
  environment: CliEnvironment,
  commands: readonly Command[] = COMMANDS,
): Promise<number> {
  let exit: ExitName = 'ok';
  // Register only the invoked command, because registering every option of every command would slow each start.
  const named = commands.filter(({ path, alias }) =>
    path.every((word, at) => word === argv[at] || (at === path.length - 1 && (alias ?? word) === argv[at])),
  );
  const spaced = spacedList(argv, named[0]);
  const program = createProgram(named.length > 0 ? named : commands, {
    environment,
    commands,
    usageHint: named[0] ? (optionHint(argv, named[0]) ?? spaced?.hint) : commandHint(argv, commands),
    ended: (name) => {
      exit = name;
    },
  });
  try {
    await program.parseAsync(helpAsOption(program, argv), { from: 'user' });
    return exitCode(exit);
  } catch (error) {
    if (error instanceof CommanderError) return exitCode(error.exitCode === 0 ? 'ok' : 'usage');
    const explained = explainWith(error, spaced);
    const copies = lacksTalosconfig(error)
      ? await (await import('./talosconfig-copies.ts')).copiesAdvice(environment)
      : [];
    const advice = [explained.advice ?? [], copies].flat().join('\n') || undefined;
    return exitCode(reportError({ ...explained, advice }, environment));
  }
}

/** Explains an error that a list with spaces may have caused. Advice to omit NAME would then drop an item. */
function explainWith(error: unknown, spaced: SpacedList | undefined): Explained {
  const explained = explainError(error);
  const isWrongName = error instanceof ClusterNameError;
  if (spaced === undefined || !(spaced.isLikely || isWrongName)) return explained;
  const rest = isWrongName ? 'Otherwise, check NAME and --dir. Nothing was changed.' : explained.advice;
  return { ...explained, advice: rest === undefined ? spaced.hint : `${spaced.hint}\n${rest}` };
}

/** Prints an error and what to do next. */
function reportError({ exit, message, advice }: Explained, { stderr, env }: CliEnvironment): ExitName {
  const label = mayColor(stderr, env) ? styleText('red', 'error:', { validateStream: false }) : 'error:';
  const text = wrapFor(stderr, [`error: ${message}`, advice ?? []].flat().join('\n'));
  stderr.write(`${text.replace('error:', label)}\n`);
  return exit;
}

const WHERE_HELP_IS = 'Run ichor --help to list the commands, or ichor COMMAND --help for options.';

/**
 * Rewrites `help COMMAND` to `COMMAND --help`. Commander's own `help` reads only the first word, and for an unknown
 * command it lists all commands instead of failing.
 */
function helpAsOption(program: CommanderCommand, argv: readonly string[]): string[] {
  const [first, ...words] = argv;
  if (first !== 'help' || words.length === 0) return [...argv];
  // The output of `exit-codes` is its own help.
  if (words[0] === 'exit-codes') return words;
  let command: CommanderCommand | undefined = program;
  for (const word of words) command = command?.commands.find((each) => each.name() === word || each.alias() === word);
  if (command === undefined) throw new CliError('usage', `unknown command '${words.join(' ')}'`, WHERE_HELP_IS);
  return [...words, '--help'];
}

function createProgram(registered: readonly Command[], running: Running): CommanderCommand {
  const { environment, usageHint } = running;
  const program = new CommanderCommand('ichor')
    .description('Rotates the secrets of a running Talos Linux cluster.')
    .version(`ichor ${environment.version}`, '--version', 'show the version of ichor')
    .exitOverride()
    .enablePositionalOptions()
    .helpCommand('help [command]', 'show help for a command')
    .showHelpAfterError(usageHint === undefined ? WHERE_HELP_IS : `${usageHint}\n${WHERE_HELP_IS}`)
    .configureOutput({
      writeOut: (line) => environment.stdout.write(line),
      writeErr: (line) => environment.stderr.write(wrapFor(environment.stderr, line)),
      getOutHelpWidth: () => environment.stdout.columns,
      getErrHelpWidth: () => environment.stderr.columns,
    });
  program.helpInformation = () => wrapFor(environment.stdout, programHelp(program));
  const groups = new Map([['', program]]);
  for (const { noun, summary } of NOUNS) {
    const words = noun.split(' ');
    const above = groups.get(words.slice(0, -1).join(' ')) ?? program;
    groups.set(noun, inherit(above, above.command(words.at(-1) ?? '')).description(summary));
  }
  for (const command of registered) {
    const parent = groups.get(command.path.slice(0, -1).join(' '));
    if (parent === undefined)
      throw new Error(`the command ${command.path.join(' ')} has a noun that NOUNS does not list`);
    addCommand(parent, command, running);
  }
  return program;
}

/**
 * Rejects empty arguments, which usually come from an unset shell variable. If they counted as omitted,
 * `--ca "$TARGETS"` would rotate the default CAs, and `--dir "$DIR"` would use the working directory.
 */
function refuseEmpty(command: CommanderCommand): void {
  const option = command.options.find((each) => command.getOptionValue(each.attributeName()) === '');
  const argument = command.registeredArguments[command.args.indexOf('')];
  const what = option?.long ?? argument?.name();
  if (what === undefined) return;
  throw new CliError('usage', `${what} is empty`, 'Set a value or omit it. Nothing was changed.');
}

/** Appends the value of a repeated list option. An empty value stays empty, so that `refuseEmpty` rejects it. */
function joined(value: string, before: string | undefined): string {
  if (before === undefined) return value;
  return value === '' || before === '' ? '' : `${before},${value}`;
}

/**
 * Rejects a repeated single-value option. One value would be dropped silently, which could select the wrong cluster.
 */
function refuseRepeated(command: CommanderCommand, option: Option): void {
  let given = 0;
  command.on(`option:${option.name()}`, () => {
    given += 1;
    if (given < 2) return;
    throw new CliError('usage', `${option.long} is given twice`, 'Use it only once. Nothing was changed.');
  });
}

function inherit(parent: CommanderCommand, child: CommanderCommand): CommanderCommand {
  return child.copyInheritedSettings(parent);
}

interface Running {
  readonly environment: CliEnvironment;
  readonly commands: readonly Command[];
  /** What to suggest if the command line cannot be parsed. */
  readonly usageHint: string | undefined;
  readonly ended: (exit: ExitName) => void;
}

function addCommand(parent: CommanderCommand, command: Command, { environment, commands, ended }: Running): void {
  const added = inherit(parent, parent.command(command.path.at(-1) ?? ''))
    .summary(command.summary)
    .description(command.summary);
  if (command.alias !== undefined) added.alias(command.alias);
  if (command.details !== undefined) added.addHelpText('after', `\n${reflowFor(environment.stdout, command.details)}`);
  for (const spec of [command.argument, command.secondArgument]) {
    if (spec === undefined) continue;
    const argument = new Argument(spec.name, spec.summary);
    added.addArgument(spec.choices === undefined ? argument : argument.choices(spec.choices));
  }
  for (const [heading, specs] of optionGroups(command)) {
    for (const spec of specs) addOption(added, spec, `${heading}:`);
  }
  added.helpOption('--help', 'show this help').option('-h', 'show only the common options');
  added.on('option:h', () => {
    environment.stdout.write(wrapFor(environment.stdout, shortHelp(command)));
    throw new CommanderError(0, 'commander.helpDisplayed', '');
  });
  added.action(async () => {
    refuseEmpty(added);
    const options = added.opts();
    const format = (text(options, 'output') ?? 'text') as OutputFormat;
    const watched = withOwnPod(command.isServer ? environment : withNotices(environment));
    using _notices = watched.notices;
    const output = createOutput(watched, format, flag(options, 'verbose'));
    const [argument, secondArgument] = added.args;
    const usedAlias = parent.args[0] === command.alias;
    const invocation = { argument, secondArgument, usedAlias, options, environment: watched, output, commands };
    ended(await runWithinTimeout(command, invocation));
  });
}

function addOption(command: CommanderCommand, spec: OptionSpec, heading: string): void {
  const option = new Option(spec.flags, spec.summary).helpGroup(heading);
  if (spec.choices !== undefined) option.choices(spec.choices);
  if (spec.default !== undefined) option.default(spec.default);
  if (spec.isList) option.argParser(joined);
  else if (option.required) refuseRepeated(command, option);
  command.addOption(option);
}
