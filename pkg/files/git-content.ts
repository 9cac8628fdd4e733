import { execFile } from 'node:child_process';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { ask, GIT_MAX_BYTES, GIT_TIMEOUT_MS } from './git.ts';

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

/** The contents with these IDs, as git stores them. Those that are missing or exceed the limit of output are left out. */
export async function blobsInGit(directory: string, ids: readonly string[]): Promise<Map<string, Uint8Array>> {
  const blobs = new Map<string, Uint8Array>();
  if (ids.length === 0) return blobs;
  const output = await new Promise<Buffer>((done) => {
    // A partial clone would download each object that it lacks.
    const env = { ...process.env, GIT_NO_LAZY_FETCH: '1' };
    const options = {
      cwd: directory,
      env,
      timeout: GIT_TIMEOUT_MS,
      encoding: 'buffer',
      maxBuffer: GIT_MAX_BYTES,
    } as const;
    const git = execFile('git', ['cat-file', '--batch', '--buffer'], options, (_, stdout) => done(stdout));
    git.stdin?.on('error', () => undefined).end(`${[...new Set(ids)].join('\n')}\n`);
  });
  for (let at = 0, end = output.indexOf('\n'); end !== -1; end = output.indexOf('\n', at)) {
    const [id = '', , size] = output.toString('latin1', at, end).split(' ');
    at = size === undefined ? end + 1 : end + Number(size) + 2;
    if (size !== undefined && at <= output.length) blobs.set(id, output.subarray(end + 1, at - 1));
  }
  return blobs;
}

/** Whether this stands for content that LFS stores elsewhere. */
export function isLfsPointer(blob: Uint8Array): boolean {
  return Buffer.from(blob.subarray(0, 32)).toString().startsWith('version https://git-lfs');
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
    const options = { cwd, env, timeout: GIT_TIMEOUT_MS, encoding: 'buffer', maxBuffer: GIT_MAX_BYTES } as const;
    const git = execFile('git', args, options, (error, stdout) => done(error === null ? stdout : undefined));
    git.stdin?.on('error', () => undefined).end(input);
  });
}
