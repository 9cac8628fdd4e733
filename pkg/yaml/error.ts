/** Text that is not valid YAML or exceeds a limit. The message never quotes the text, which may hold a key. */
export class YamlError extends Error {
  override readonly name = 'YamlError';
  readonly problem: string;
  readonly line: number | undefined;

  constructor(problem: string, line?: number) {
    super(line === undefined ? problem : `${problem} at line ${line}`);
    this.problem = problem;
    this.line = line;
  }
}

/** Runs `read`, and converts a {@link YamlError} to the caller's own error type. */
export function mapYamlError<T>(read: () => T, convert: (error: YamlError) => Error): T {
  try {
    return read();
  } catch (error) {
    throw error instanceof YamlError ? convert(error) : error;
  }
}
