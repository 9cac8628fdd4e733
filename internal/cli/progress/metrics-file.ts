import { rename, rm, writeFile } from 'node:fs/promises';
import { CliError } from '../cli-error.ts';

/** A metrics file that a collector, such as node exporter's textfile collector, may read at any time. */
export interface MetricsFile {
  /** Replaces the file's content. If writing fails, it warns once and never blocks the rotation. */
  write(text: string): Promise<void>;
}

/**
 * Creates a world-readable metrics file: it holds only names and numbers, and the collector runs as another user.
 *
 * @throws {CliError} `usage` if the file cannot be written, before any work starts
 */
export async function openMetricsFile(path: string, say: (line: string) => void): Promise<MetricsFile> {
  let isSaid = false;
  await replace(path, '').catch((error: unknown) => {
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

/** Replaces the file atomically, so that a collector reads either the old or the new content in full. */
async function replace(path: string, text: string): Promise<void> {
  const temporary = `${path}.${process.pid}.tmp`;
  try {
    await writeFile(temporary, text, { mode: 0o644 });
    await rename(temporary, path);
  } catch (error) {
    await rm(temporary, { force: true }).catch(() => undefined);
    throw error;
  }
}
