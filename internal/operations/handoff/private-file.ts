import { createHash, randomBytes } from 'node:crypto';
import { constants } from 'node:fs';
import { lstat, open, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { gitPattern, makeFolder, readLimited, readProblem } from '../../../pkg/files/index.ts';
import { decodeText, encodeText, encodingOf, YAML_LIMITS } from '../../../pkg/yaml/index.ts';
import { type GitRules, ID_PATTERN } from '../../store/directory/git-guard.ts';
import { guardUnknown } from '../../store/directory/tracked-keys.ts';
import { type KeyGuard, replaceUserFile } from '../../store/files/atomic-file.ts';
import { createNodeFileSystem } from '../../store/files/file-system.ts';
import { fromFileSystem, keepOutOfGit } from '../../store/index.ts';
import { OperationError } from '../error.ts';

type Content = string | Uint8Array | AsyncIterable<Uint8Array>;

/** Reads a file as text, or returns `undefined` if it does not exist. */
export async function readPrivateFile(path: string): Promise<string | undefined> {
  try {
    return decodeText(await readLimited(path, YAML_LIMITS.bytes));
  } catch (cause) {
    if (isCode(cause, 'ENOENT')) return undefined;
    throw new OperationError('directory', `${path} ${readProblem(cause)}`, undefined, cause);
  }
}

/**
 * Writes a file that only its owner can read, atomically and durably: a reader sees the old or the new content, even
 * after a crash. Refuses to replace anything but a regular file, such as a symlink, a device or a directory.
 */
export async function writePrivateFile(path: string, content: Content): Promise<void> {
  await isPlainFileThere(path);
  const folder = dirname(path);
  await makeFolderOf(path);
  const draft = join(folder, `.${basename(path)}.${uniqueName()}.tmp`);
  try {
    const file = await open(draft, constants.O_CREAT | constants.O_EXCL | constants.O_WRONLY, 0o600);
    try {
      await writeFile(file, content);
      await file.sync();
    } finally {
      await file.close();
    }
    await rename(draft, path);
    await syncFolder(folder);
  } catch (cause) {
    await rm(draft, { force: true });
    // Rethrow an error from the content stream unchanged. Only file system errors are reported as a failed write.
    if (cause instanceof Error && !('syscall' in cause)) throw cause;
    throw fromFileSystem(cause, path, { doing: 'write it', outcome: 'not-done' });
  }
}

/** As {@link writePrivateFile}, for plain keys: git must ignore the file before it is written. */
export async function writeKeyFile(path: string, content: Content): Promise<void> {
  await guardUnknown(path);
  await writeIgnored(path, content, { ignore: [gitPattern(basename(path))], plain: [basename(path)] });
}

/**
 * As {@link writeKeyFile}, for a file that Ichor names, and that its owner may therefore not know of. Git still ignores it
 * if its folder is renamed, or joins a repository later.
 */
export async function writeSideFile(path: string, content: Content): Promise<void> {
  await writeIgnored(path, content, { named: [gitPattern(basename(path))], plain: [basename(path)] });
}

/** As {@link writePrivateFile}, once git has these rules for the file's folder. */
export async function writeIgnored(path: string, content: Content, rules: GitRules): Promise<void> {
  await isPlainFileThere(path);
  await makeFolderOf(path);
  await keepOutOfGit(dirname(path), rules);
  await writePrivateFile(path, content);
}

/** Replaces the text of a user's talosconfig or kubeconfig. An existing file keeps its mode and its encoding. */
export async function updateUserFile(path: string, text: string, guard: KeyGuard | undefined): Promise<void> {
  if (!(await isPlainFileThere(path))) return writeKeyFile(path, text);
  // Have git ignore the file. If it is already tracked, the guard decides.
  await keepOutOfGit(dirname(path), { ignore: [gitPattern(basename(path))], plain: [] });
  const means = { files: createNodeFileSystem(), uniqueName, guard };
  await replaceUserFile(means, path, encodeText(text, encodingOf(await readFile(path))));
}

/**
 * Copies `from` to `PATH.backup-HASH`, unless it is missing or empty. The name depends on the content, so no backup ever
 * replaces a different one.
 */
export function backUp(path: string, from: string = path): Promise<void> {
  return writeBackup(path, from, 'named');
}

/**
 * As {@link backUp}, but creates a `.gitignore` only beside a file with the default name, `config`. `KUBECONFIG` may list
 * every file of any other folder.
 */
export function backUpUserFile(path: string): Promise<void> {
  return writeBackup(path, path, basename(path) === 'config' ? 'named' : 'inWorkTree');
}

async function writeBackup(path: string, from: string, rule: 'named' | 'inWorkTree'): Promise<void> {
  const bytes = (await isPlainFileThere(from)) ? await readFile(from) : undefined;
  if (bytes === undefined || bytes.length === 0) return;
  const backup = `${path}.backup-${createHash('sha256').update(bytes).digest('hex').slice(0, 12)}`;
  const pattern = `${gitPattern(basename(path))}.backup-${ID_PATTERN}`;
  await writeIgnored(backup, bytes, { [rule]: [pattern], plain: [basename(backup)] });
}

function uniqueName(): string {
  return randomBytes(8).toString('hex');
}

async function makeFolderOf(path: string): Promise<void> {
  const folder = dirname(path);
  try {
    await makeFolder(folder);
  } catch (cause) {
    if (!isCode(cause, 'ENOENT')) throw fromFileSystem(cause, path, { doing: 'write it', outcome: 'not-done' });
    throw new OperationError(
      'directory',
      `${folder} cannot be created on this file system`,
      'Choose another directory. Nothing was changed.',
      cause,
    );
  }
}

/**
 * Whether a regular file exists at this path. Errors: `directory` for any other kind of file, because replacing it
 * would destroy a symlink or a device such as `/dev/stdout`.
 */
export async function isPlainFileThere(path: string): Promise<boolean> {
  const found = await lstat(path).catch((cause: unknown) => {
    if (isCode(cause, 'ENOENT')) return undefined;
    throw fromFileSystem(cause, path, { doing: 'access it', outcome: 'not-done' });
  });
  if (found === undefined || found.isFile()) return found !== undefined;
  throw new OperationError(
    'directory',
    `${path} is not a regular file`,
    'Use the path of a regular file. Nothing was changed.',
  );
}

/** Removes a file durably. Does nothing if it does not exist. */
export async function removePrivateFile(path: string): Promise<void> {
  if (!(await isPlainFileThere(path))) return;
  await rm(path, { force: true });
  await syncFolder(dirname(path));
}

async function syncFolder(folder: string): Promise<void> {
  const handle = await open(folder, constants.O_RDONLY);
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

function isCode(error: unknown, code: string): boolean {
  return codeOf(error) === code;
}

function codeOf(error: unknown): string {
  return error instanceof Error && 'code' in error ? String(error.code) : String(error);
}
