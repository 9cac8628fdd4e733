import { basename, dirname, join } from 'node:path';
import { fromFileSystem, StoreError } from '../error.ts';
import type { StoreFileSystem } from './file-system.ts';

/** Matches the temporary files of atomic writes. The process that takes the lock removes any that were left behind. */
const TEMPORARY = /^\..+\.[0-9a-f]{16}\.tmp$/;

/** Rejects if this content must not be written to a file that git may track. */
export type KeyGuard = (path: string, bytes: Uint8Array) => Promise<void>;

/** What a write needs: the file system, and file names that no other process uses. */
export interface WriteMeans {
  readonly files: StoreFileSystem;
  /** Sixteen hexadecimal digits, new at each call. */
  readonly uniqueName: () => string;
  /** Absent where git cannot see the files. */
  readonly guard?: KeyGuard | undefined;
}

/**
 * Replaces a file atomically and durably: writes and syncs a temporary file, renames it over the old one, and syncs the
 * directory. A reader always finds the complete old or new content, even after a crash. The file is then read back and
 * compared.
 * Errors: {@link StoreError}, with `not-done` while the old content is certainly in place, and `unknown` after the
 * rename.
 */
export async function replaceFile(means: WriteMeans, path: string, bytes: Uint8Array): Promise<void> {
  await placeFile(means, { path, bytes, place: (temporary) => means.files.rename(temporary, path) });
}

/**
 * As {@link replaceFile}, for a file that the user created: it keeps its mode. Git must ignore every other file with
 * plain keys, so only this write can bring one into a tracked file.
 */
export async function replaceUserFile(means: WriteMeans, path: string, bytes: Uint8Array): Promise<void> {
  const { files } = means;
  await means.guard?.(path, bytes);
  const mode = (await files.facts(path))?.mode ?? 0o600;
  await placeFile(means, {
    path,
    bytes,
    async place(temporary) {
      if (mode !== 0o600) await files.chmod(temporary, mode);
      await files.rename(temporary, path);
    },
  });
}

/** As {@link replaceFile}, but the name must be free. Errors: also `exists`. */
export async function createFile(means: WriteMeans, path: string, bytes: Uint8Array): Promise<void> {
  const { files } = means;
  await placeFile(means, {
    path,
    bytes,
    async place(temporary) {
      try {
        await files.link(temporary, path);
      } catch (cause) {
        if ((cause as NodeJS.ErrnoException).code !== 'EEXIST') throw cause;
        throw new StoreError('exists', path, 'already exists. Nothing was changed', { cause });
      }
      await files.remove(temporary);
    },
  });
}

interface Placing {
  readonly path: string;
  readonly bytes: Uint8Array;
  readonly place: (temporary: string) => Promise<void>;
}

async function placeFile(means: WriteMeans, { path, bytes, place }: Placing): Promise<void> {
  const { files, uniqueName } = means;
  const temporary = join(dirname(path), `.${basename(path)}.${uniqueName()}.tmp`);
  try {
    await files.create(temporary, bytes);
    await place(temporary);
  } catch (cause) {
    // Try to remove the temporary file. If that fails, the next process to take the lock removes it.
    await files.remove(temporary).catch(() => undefined);
    throw fromFileSystem(cause, path, { doing: 'write it', outcome: 'not-done' });
  }
  await syncFolderOf(files, path);
  const found = await files.read(path);
  if (found === undefined || !Buffer.from(found).equals(bytes)) {
    throw new StoreError(
      'io',
      path,
      'reads back differently from what was written: the disk or another program changed it',
      {
        outcome: 'unknown',
      },
    );
  }
}

/** Removes a file durably; nothing happens when it is not there. */
export async function removeFile(files: StoreFileSystem, path: string): Promise<void> {
  try {
    await files.remove(path);
  } catch (cause) {
    throw fromFileSystem(cause, path, { doing: 'remove it', outcome: 'not-done' });
  }
  await syncFolderOf(files, path);
}

/** Creates a directory durably, unless it exists. */
export async function ensureDirectory(files: StoreFileSystem, directory: string): Promise<void> {
  if ((await files.facts(directory)) !== undefined) return;
  try {
    await files.makeDirectory(directory);
  } catch (cause) {
    throw fromFileSystem(cause, directory, { doing: 'create the directory', outcome: 'not-done' });
  }
  await syncFolderOf(files, directory);
}

/** Removes the temporary files that an interrupted write left in a directory. */
export async function clearTemporaries(files: StoreFileSystem, directory: string): Promise<void> {
  for (const name of await files.list(directory)) {
    if (TEMPORARY.test(name)) await files.remove(join(directory, name));
  }
}

async function syncFolderOf(files: StoreFileSystem, path: string): Promise<void> {
  try {
    await files.syncDirectory(dirname(path));
  } catch (cause) {
    throw fromFileSystem(cause, path, { doing: 'sync its directory', outcome: 'unknown' });
  }
}
