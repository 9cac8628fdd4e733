import { rename, rm, stat, writeFile } from 'node:fs/promises';
import { readLimited } from '../../../pkg/files/index.ts';
import { CliError } from '../cli-error.ts';

/** A metrics file that a collector, such as node exporter's textfile collector, may read at any time. */
export interface MetricsFile {
  /** Replaces the file's content. If writing fails, it warns once and never blocks the rotation. */
  write(text: string): Promise<void>;
}

const MAX_BYTES = 16 * 1024 * 1024;

/** A line of Prometheus's text format. It leaves out what is also YAML: free comments, and a colon after the name. */
const METRIC_LINE = /^(# (HELP|TYPE|UNIT|EOF)\b.*|[a-z_][\w:]*(?<!:)(\{.*\})? +[-+]?(\d[\d.e+-]*|inf|nan)( \d+)?)?$/i;

/**
 * Creates a world-readable metrics file: it holds only names and numbers, and the collector runs as another user.
 *
 * @throws {CliError} before any work starts: `refused` if the file has other content, and `usage` if it cannot be
 * written
 */
export async function openMetricsFile(path: string, say: (line: string) => void): Promise<MetricsFile> {
  let isSaid = false;
  await replace(path, '').catch((error: unknown) => {
    if (error instanceof CliError) throw error;
    throw new CliError(
      'usage',
      `--metrics-file: ${path} cannot be written: ${(error as Error).message}`,
      'Nothing was changed.',
    );
  });
  return {
    async write(text) {
      try {
        await replace(path, text);
        isSaid = false;
      } catch (error) {
        if (!isSaid) say(`the metrics in ${path} are out of date: ${(error as Error).message}`);
        isSaid = true;
      }
    },
  };
}

async function refuseOtherContent(path: string): Promise<void> {
  const facts = await stat(path).catch(() => undefined);
  if (facts === undefined) return;
  const text = facts.isFile() && facts.size <= MAX_BYTES ? String(await readLimited(path, MAX_BYTES)) : undefined;
  if (text?.split('\n').every((line) => METRIC_LINE.test(line.trim()))) return;
  throw new CliError(
    'refused',
    `--metrics-file: ${path} exists, and is not a file of metrics`,
    'Choose another file. Nothing was changed.',
  );
}

/** Replaces the file atomically, so that a collector reads either the old or the new content in full. */
async function replace(path: string, text: string): Promise<void> {
  await refuseOtherContent(path);
  const temporary = `${path}.${process.pid}.tmp`;
  try {
    await writeFile(temporary, text, { mode: 0o644 });
    await rename(temporary, path);
  } catch (error) {
    await rm(temporary, { force: true }).catch(() => undefined);
    throw error;
  }
}
