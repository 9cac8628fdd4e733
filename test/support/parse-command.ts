import type { Command, Invocation } from '../../internal/cli/command.ts';
import { COMMANDS } from '../../internal/cli/commands/index.ts';
import { runCli } from '../../internal/cli/run-cli.ts';
import { aCliEnvironment } from '../builders/cli.ts';

/** What the CLI's parser makes of a command line. */
export interface ParsedCommand extends Pick<Invocation, 'argument' | 'options'> {
  /** For example `operation resume`. Empty if the line only asks for help. */
  readonly name: string;
}

/** Parses the arguments after `ichor` with the real parser, and runs nothing. Throws the parser's error. */
export async function parseCommand(args: readonly string[]): Promise<ParsedCommand> {
  let parsed: ParsedCommand = { name: '', argument: undefined, options: {} };
  const recording = COMMANDS.map(
    (command): Command => ({
      ...command,
      async run({ argument, options }) {
        parsed = { name: command.path.join(' '), argument, options };
        return 'ok';
      },
    }),
  );
  const { environment, printed } = aCliEnvironment();
  if ((await runCli(args, environment, recording)) !== 0)
    throw new Error(`ichor ${args.join(' ')}: ${printed.stderr.split('\n')[0]}`);
  return parsed;
}
