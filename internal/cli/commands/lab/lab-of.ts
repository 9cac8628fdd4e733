import { resolve } from 'node:path';
import { CliError } from '../../cli-error.ts';
import { type Invocation, text } from '../../command.ts';

/**
 * The lab's directory: the argument, else `--dir`, else the working directory. Errors: `usage` if the argument and
 * `--dir` differ, because one of them would be ignored.
 */
export function labDirectory(
  { options, environment }: Pick<Invocation, 'options' | 'environment'>,
  argument?: string,
): string {
  const under = (path: string): string => resolve(environment.workingDirectory, path);
  const given = text(options, 'dir');
  const directory = under(argument ?? given ?? '.');
  if (given === undefined || under(given) === directory) return directory;
  throw new CliError(
    'usage',
    `two different labs were specified: ${directory} and --dir ${under(given)}`,
    'Specify only one.',
  );
}
