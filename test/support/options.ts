import { type ParseArgsConfig, parseArgs } from 'node:util';

/**
 * Parses the command line of a script in this repository. `--help` prints the usage and exits with code 0. Invalid
 * arguments print a one-line error and the usage, and exit with code 2.
 */
export function readOptions<const T extends ParseArgsConfig>(
  usage: string,
  config: T,
): ReturnType<typeof parseArgs<T>> {
  if (process.argv.includes('--help')) {
    process.stdout.write(usage);
    process.exit(0);
  }
  try {
    return parseArgs(config);
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    process.stderr.write(`${error.message}\n\n${usage}`);
    process.exit(2);
  }
}

/** Parses a node count from the command line. If it is invalid, the error names the option. */
export function countOption(name: string, text: string, [least, most]: readonly [number, number]): number {
  const count = Number(text);
  if (/^\d+$/.test(text) && count >= least && count <= most) return count;
  throw new Error(`--${name} is ${JSON.stringify(text)}; expected a number from ${least} to ${most}`);
}
