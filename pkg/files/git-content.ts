import { execFile } from 'node:child_process';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { ask, GIT_TIMEOUT_MS } from './git.ts';

const MAX_BYTES = 64 * 1024 * 1024;

/**
 * What git would store if the file had this content. That is the content itself unless a filter succeeds in changing
 * it. LFS only stores it elsewhere. Adds no object to the repository.
 */
export async function storedByGit(directory: string, name: string, content: Uint8Array): Promise<Uint8Array> {
  const filter = (await ask(directory, 'check-attr', '-z', 'filter', '--', `./${name}`))?.split('\0')[2];
  if (filter === undefined || ['unspecified', 'unset', 'set', 'lfs'].includes(filter)) return content;
  const objects = (await ask(directory, 'rev-parse', '--git-path', 'objects'))?.trimEnd() ?? '';
  await using scratch = await mkdtempDisposable(join(tmpdir(), 'ichor-git-'));
  // A filter may read the repository's objects, as one does that keeps an unchanged file's ciphertext.
  const env = {
    ...process.env,
    GIT_OBJECT_DIRECTORY: scratch.path,
    GIT_ALTERNATE_OBJECT_DIRECTORIES: JSON.stringify(resolve(directory, objects)),
  };
  const id = await bytesFrom(directory, ['hash-object', '-w', '--stdin', `--path=${name}`], { env, input: content });
  return (id && (await bytesFrom(directory, ['cat-file', 'blob', id.toString().trim()], { env }))) ?? content;
}

/** A file as git's index stores it. */
export function stagedInGit(directory: string, name: string): Promise<Uint8Array | undefined> {
  return bytesFrom(directory, ['cat-file', 'blob', `:./${name}`]);
}

/** A file as a checkout of the current commit would write it. */
export function committedInGit(directory: string, name: string): Promise<Uint8Array | undefined> {
  return bytesFrom(directory, ['cat-file', '--filters', `HEAD:./${name}`]);
}

/** The output of git, or `undefined` if it fails. */
function bytesFrom(
  cwd: string,
  args: readonly string[],
  { env, input }: { readonly env?: NodeJS.ProcessEnv; readonly input?: Uint8Array } = {},
): Promise<Buffer | undefined> {
  return new Promise((done) => {
    const options = { cwd, env, timeout: GIT_TIMEOUT_MS, encoding: 'buffer', maxBuffer: MAX_BYTES } as const;
    const git = execFile('git', args, options, (error, stdout) => done(error === null ? stdout : undefined));
    git.stdin?.on('error', () => undefined).end(input);
  });
}
