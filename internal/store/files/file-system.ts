import { constants } from 'node:fs';
import { chmod, link, lstat, open, readdir, readFile, rename, rm } from 'node:fs/promises';
import { makeFolder, readLimited, readProblem, TooLargeError } from '../../../pkg/files/index.ts';
import { YAML_LIMITS } from '../../../pkg/yaml/index.ts';
import { fromFileSystem, StoreError } from '../error.ts';

/** What is known of a file without opening it. Symbolic links are not followed. */
export interface FileFacts {
  readonly kind: 'file' | 'directory' | 'other';
  /** Permission bits, such as 0o600. */
  readonly mode: number;
  readonly uid: number;
  readonly size: number;
  /** When it was last written, in milliseconds since the epoch, if the file system records that. */
  readonly writtenAt?: number;
}

/**
 * The file system as the store uses it: each step that can fail, or after which a process can die, is one call.
 * Errors are those of Node, with their `code`.
 */
export interface StoreFileSystem {
  /** The file's content, or `undefined` if it does not exist. */
  read(path: string): Promise<Uint8Array | undefined>;
  /** The names in a folder; none when there is no such folder. */
  list(directory: string): Promise<string[]>;
  facts(path: string): Promise<FileFacts | undefined>;
  /** Creates a new file with mode 0600, and syncs its content to disk. */
  create(path: string, bytes: Uint8Array): Promise<void>;
  /** Appends to a file and syncs it to disk. A missing file is created with mode 0600. */
  append(path: string, bytes: Uint8Array): Promise<void>;
  /** Atomically replaces any existing file at `to`. */
  rename(from: string, to: string): Promise<void>;
  /** Creates a hard link. Errors: `EEXIST` if `to` exists. */
  link(from: string, to: string): Promise<void>;
  /** Does nothing if the file does not exist. */
  remove(path: string): Promise<void>;
  /** Syncs a directory to disk, which makes the creations, renames and removals in it durable. */
  syncDirectory(directory: string): Promise<void>;
  /** Creates a directory with mode 0700, unless it exists. */
  makeDirectory(directory: string): Promise<void>;
  chmod(path: string, mode: number): Promise<void>;
}

/** ENOTDIR means that a parent in the path is a file. */
const NOT_THERE = ['ENOENT', 'ENOTDIR'];

/** The file system of the machine that we run on. */
export function createNodeFileSystem(): StoreFileSystem {
  return {
    read: readStoreFile,
    // A file where a directory is expected is an error, not an empty directory.
    list: (directory) => absentAs([], () => readdir(directory), ['ENOENT']),
    facts: (path) => absentAs(undefined, () => factsOf(path)),
    create: (path, bytes) => writeThrough(path, bytes, constants.O_WRONLY | constants.O_CREAT | constants.O_EXCL),
    append: (path, bytes) => writeThrough(path, bytes, constants.O_WRONLY | constants.O_CREAT | constants.O_APPEND),
    rename,
    link,
    remove: (path) => rm(path, { force: true }),
    syncDirectory,
    makeDirectory: makeFolder,
    chmod,
  };
}

async function readStoreFile(path: string): Promise<Uint8Array | undefined> {
  try {
    // The size limit for YAML files does not apply to the audit trail (`.jsonl`), which keeps growing.
    return await absentAs(undefined, () =>
      path.endsWith('.jsonl') ? readFile(path) : readLimited(path, YAML_LIMITS.bytes),
    );
  } catch (cause) {
    if (cause instanceof TooLargeError) throw new StoreError('malformed', path, readProblem(cause));
    throw fromFileSystem(cause, path, { doing: 'read it', outcome: 'not-done' });
  }
}

async function factsOf(path: string): Promise<FileFacts> {
  const stats = await lstat(path);
  const kind = stats.isFile() ? 'file' : stats.isDirectory() ? 'directory' : 'other';
  return { kind, mode: stats.mode & 0o777, uid: stats.uid, size: stats.size, writtenAt: stats.mtimeMs };
}

async function writeThrough(path: string, bytes: Uint8Array, flags: number): Promise<void> {
  const file = await open(path, flags, 0o600);
  try {
    await file.writeFile(bytes);
    await file.sync();
  } finally {
    await file.close();
  }
}

async function syncDirectory(directory: string): Promise<void> {
  const handle = await open(directory, constants.O_RDONLY);
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

async function absentAs<T>(absent: T, look: () => Promise<T>, codes: readonly string[] = NOT_THERE): Promise<T> {
  try {
    return await look();
  } catch (error) {
    if (codes.includes((error as NodeJS.ErrnoException).code ?? '')) return absent;
    throw error;
  }
}
