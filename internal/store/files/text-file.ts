import { decodeText, mapYamlError } from '../../../pkg/yaml/index.ts';
import { StoreError } from '../error.ts';
import type { StoreFileSystem } from './file-system.ts';

/** Reads a UTF-8 or UTF-16 file, if it exists. */
export async function readTextFile(files: StoreFileSystem, path: string): Promise<string | undefined> {
  const bytes = await files.read(path);
  return bytes && readingFile(path, () => decodeText(bytes));
}

/** Runs a YAML reader, and reports its errors as a malformed file. */
export function readingFile<T>(path: string, read: () => T): T {
  return mapYamlError(read, ({ message }) => new StoreError('malformed', path, message));
}
