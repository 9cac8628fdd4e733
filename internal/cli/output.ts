import type { CliEnvironment, TextSink } from './environment.ts';
import { wrapFor } from './layout/wrap.ts';

/** How a result is printed. */
export type OutputFormat = 'text' | 'json' | 'yaml';

/**
 * Where a command prints. With `-o json` or `-o yaml`, standard output holds
 * exactly one document and everything for people goes to standard error.
 */
export interface Output {
  readonly format: OutputFormat;
  /** Where text for people goes. */
  readonly people: TextSink;
  /** Whether colours may be used there. */
  readonly color: boolean;
  /** Whether `--verbose` is set. */
  readonly verbose: boolean;
  /** One line for people. A terminal gets it wrapped. */
  say(line: string): void;
  /** The result: `text` for people, or `value` as a document. Called once. */
  result(value: unknown, text: string): Promise<void>;
  /** As `result`, for text that a program reads, which is never wrapped. */
  verbatim(value: unknown, text: string): Promise<void>;
}

/** Prints to the streams of the environment. */
export function createOutput(
  environment: Pick<CliEnvironment, 'stdout' | 'stderr' | 'env'>,
  format: OutputFormat,
  verbose: boolean = false,
): Output {
  const { stdout, stderr, env } = environment;
  const people = format === 'text' ? stdout : stderr;
  async function verbatim(value: unknown, text: string): Promise<void> {
    if (format === 'text') {
      if (text !== '') stdout.write(text.endsWith('\n') ? text : `${text}\n`);
      return;
    }
    if (format === 'json') {
      stdout.write(`${JSON.stringify(value, undefined, 2)}\n`);
      return;
    }
    const { stringify } = await import('../operations/yaml.ts');
    // Through JSON, so that YAML omits the same fields.
    stdout.write(stringify(JSON.parse(JSON.stringify(value)), { lineWidth: 0 }));
  }
  return {
    format,
    people,
    verbose,
    color: mayColor(people, env),
    say: (line) => printLine(people, line),
    result: (value, text) => verbatim(value, wrapFor(stdout, text)),
    verbatim,
  };
}

/** Prints a line for people. A terminal gets it wrapped. */
export function printLine(sink: TextSink, line: string): void {
  sink.write(`${wrapFor(sink, line)}\n`);
}

/** NO_COLOR (no-color.org) and TERM=dumb turn colours off; so does anything that is no terminal. */
export function mayColor(sink: TextSink, env: Readonly<Record<string, string | undefined>>): boolean {
  return sink.isTerminal && (env.NO_COLOR ?? '') === '' && env.TERM !== 'dumb';
}
