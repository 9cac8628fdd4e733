import { type ExecFileException, execFile } from 'node:child_process';
import { readFile, realpath, stat } from 'node:fs/promises';
import { basename, dirname, join, relative, resolve } from 'node:path';

export const GIT_TIMEOUT_MS = 30_000;
export const GIT_MAX_BYTES: number = 64 * 2 ** 20;

interface WorkTree {
  readonly top: string;
  /** The path from the top of the work tree to the directory that was passed to `workTreeOf`. */
  readonly prefix: string;
  readonly excludeFile: string;
}

/** The top of the work tree that holds `directory`, if there is one. */
export async function gitTopOf(directory: string): Promise<string | undefined> {
  const tree = await workTreeOf(directory);
  if (tree === undefined) return undefined;
  // Go up from `directory` as given, without resolving symbolic links. If that misses the top, use the real path.
  const above = resolve(directory, relative(join(tree.top, tree.prefix), tree.top));
  return (await realpath(above)) === tree.top ? above : tree.top;
}

/** The ignore pattern that matches this name literally. */
export function gitPattern(name: string): string {
  return name.replace(/[\\*?[ ]/g, '\\$&').replace(/[\r\n]/g, '?');
}

/**
 * The names that `git add -A` would stage if they existed in `directory`: tracked files, and files that no rule ignores.
 * Empty outside a work tree.
 */
export async function stageableByGit(directory: string, names: readonly string[]): Promise<string[] | GitFailure> {
  if (names.length === 0 || !(await hasGitAbove(await realpath(directory)))) return [];
  return new Promise((done) => {
    const options = { cwd: directory, timeout: GIT_TIMEOUT_MS };
    const git = execFile('git', ['check-ignore', '--stdin', '-z'], options, (error, stdout, stderr) => {
      // `git check-ignore` exits with code 1 if none of the names is ignored, which is not a failure.
      if (error !== null && error.code !== 1) return done(failureOf(error, stderr));
      const ignored = stdout.split('\0');
      done(names.filter((name) => !ignored.includes(`./${name}`)));
    });
    git.stdin?.on('error', () => undefined).end(names.map((name) => `./${name}\0`).join(''));
  });
}

/** As {@link stageableByGit}, but empty if git fails. A warning must not rely on this. */
export async function visibleToGit(directory: string, names: readonly string[]): Promise<string[]> {
  const visible = await stageableByGit(directory, names);
  return 'gitError' in visible ? [] : visible;
}

/** Git is missing or has failed inside a work tree, so it may track any file there. */
export interface GitFailure {
  readonly gitError: string;
}

/** Whether a file is in git's index. Only `false` says that it is not. */
export async function trackingOf(path: string): Promise<boolean | GitFailure> {
  const names = await listFiles(dirname(path), [`:(literal)${basename(path)}`]);
  return 'gitError' in names ? names : names.length > 0;
}

/** The files in git's index, at any depth below `directory`, whose names match one of these patterns. */
export function trackedBelow(directory: string, patterns: readonly string[]): Promise<string[] | GitFailure> {
  const pathspecs = patterns.map((pattern) => `:(glob)**/${pattern}`);
  return listFiles(directory, pathspecs);
}

/** The only place that asks git what it tracks. `options` are those of `git ls-files`. */
export async function listFiles(
  directory: string,
  pathspecs: readonly string[],
  options: readonly string[] = [],
): Promise<string[] | GitFailure> {
  const cwd = await realpath(directory).catch(() => undefined);
  if (cwd === undefined || !(await hasGitAbove(cwd))) return [];
  return new Promise((done) => {
    // The user's environment may have turned the syntax of these pathspecs off.
    const args = ['--no-literal-pathspecs', 'ls-files', '-z', ...options, '--', ...pathspecs];
    execFile('git', args, { cwd, timeout: GIT_TIMEOUT_MS, maxBuffer: GIT_MAX_BYTES }, (error, stdout, stderr) =>
      done(error === null ? stdout.split('\0').filter((name) => name !== '') : failureOf(error, stderr)),
    );
  });
}

function failureOf({ code, signal }: ExecFileException, stderr: string): GitFailure {
  const silent = code === 'ENOENT' ? 'git: command not found' : `git ended with ${signal ?? code}`;
  return { gitError: stderr.replaceAll(/[\s\p{Cc}]+/gu, ' ').trim() || silent };
}

/** Unlike {@link workTreeOf}, this counts a repository that is closed to this user, or is not mounted. */
export async function hasGitAbove(folder: string): Promise<boolean> {
  const isHere = await stat(join(folder, '.git', 'HEAD')).then(
    () => true,
    // In a linked work tree or a submodule, `.git` is a file.
    ({ code }: NodeJS.ErrnoException) => code !== 'ENOENT',
  );
  return isHere || (folder !== dirname(folder) && hasGitAbove(dirname(folder)));
}

/**
 * Whether a checkout, a reset or a `git clean` without `-x` could overwrite or remove a file. Inside a work tree, that
 * is so unless git confirms that it ignores the file, and that no commit has a file of that name.
 */
export async function gitCanReplace(directory: string, name: string): Promise<boolean> {
  if ((await workTreeOf(directory)) === undefined) return false;
  if (!(await isIgnoredByGit(directory, name))) return true;
  return (await ask(directory, '--literal-pathspecs', 'rev-list', '--all', '--full-history', '-1', '--', name)) !== '';
}

/** Whether git confirms that it ignores a file. It never ignores a tracked one. */
export async function isIgnoredByGit(directory: string, name: string): Promise<boolean> {
  if ((await workTreeOf(directory)) === undefined) return false;
  return (await ask(directory, 'check-ignore', '--quiet', '--', `./${name}`)) !== undefined;
}

/** Whether git confirms that a rule would ignore a file once it is untracked. */
export async function hasIgnoreRule(path: string): Promise<boolean> {
  return (await ask(dirname(path), 'check-ignore', '--quiet', '--no-index', '--', `./${basename(path)}`)) !== undefined;
}

/** The output of git, or `undefined` if it fails. */
export function ask(directory: string, ...args: string[]): Promise<string | undefined> {
  return new Promise((done) => {
    execFile('git', args, { cwd: directory, timeout: GIT_TIMEOUT_MS }, (error, stdout) =>
      done(error === null ? stdout : undefined),
    );
  });
}

/** The work tree that holds `directory`, if there is one. Does not need the git program. */
export async function workTreeOf(directory: string): Promise<WorkTree | undefined> {
  const start = await realpath(directory);
  for (let top = start; ; top = dirname(top)) {
    const gitDirectory = await gitDirectoryAt(top);
    if (gitDirectory !== undefined) {
      // Linked work trees share the exclude file of the main one.
      const common = await readFile(join(gitDirectory, 'commondir'), 'utf8').catch(() => '.');
      return {
        top,
        prefix: relative(top, start),
        excludeFile: resolve(gitDirectory, common.trim(), 'info', 'exclude'),
      };
    }
    if (top === dirname(top)) return undefined;
  }
}

/** In a linked work tree or a submodule, `.git` is a file that names the real directory. */
async function gitDirectoryAt(top: string): Promise<string | undefined> {
  const link = await readFile(join(top, '.git'), 'utf8').catch(() => '');
  const path = resolve(top, /^gitdir: (.+)$/m.exec(link)?.[1] ?? '.git');
  return (await stat(join(path, 'HEAD')).catch(() => undefined)) === undefined ? undefined : path;
}
