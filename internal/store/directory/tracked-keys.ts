import { randomBytes } from 'node:crypto';
import { realpath } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import { STATE_LIMITS } from '../../../pkg/bundle/index.ts';
import { readLimited, shellQuote, storedByGit, trackedByGit } from '../../../pkg/files/index.ts';
import { decodeLossy } from '../../../pkg/yaml/index.ts';
import { StoreError } from '../error.ts';
import type { KeyGuard } from '../files/atomic-file.ts';
import { isEncrypted } from '../files/document-files.ts';

/**
 * A secret of a bundle, an encryption patch, a talosconfig or a kubeconfig, also after a tag, an anchor or the header
 * of a block scalar. An encrypted value does not match.
 */
const KEY_FIELD = /(?:key|key-data|secret|token)["']?:\s*(?:[!&|>]\S{0,40}\s+){0,3}["']?([\w+/=.-]{16,})/gi;

/** The plain keys in a file's content. */
export function keysIn(bytes: Uint8Array): string[] {
  return [...decodeLossy(bytes).matchAll(KEY_FIELD)].map(([, key = '']) => key);
}

/** Whether one of the keys can be read in this content, even if its lines were folded. */
export function showsKey(bytes: Uint8Array, keys: readonly string[]): boolean {
  const text = decodeLossy(bytes).replaceAll(/\s/g, '');
  return keys.some((key) => text.includes(key));
}

/** Those of the files that exist, and that a commit would store unencrypted. */
export async function trackedInPlain(paths: readonly string[]): Promise<string[]> {
  const found = await Promise.all(paths.map(isTrackedInPlain));
  return paths.filter((_, index) => found[index]);
}

async function isTrackedInPlain(given: string): Promise<boolean> {
  const path = await realpath(given).catch(() => undefined);
  if (path === undefined || !(await isTracked(path))) return false;
  const bytes = await readLimited(path, STATE_LIMITS.bytes);
  const hasKey = keysIn(bytes).length > 0;
  // The rules of a SOPS file may leave some keys out.
  if (!hasKey && isEncrypted(bytes, path)) return false;
  // A file without a key does not show what a filter does with one.
  const sample = hasKey ? bytes : Buffer.from(`key: ${randomBytes(32).toString('base64')}\n`);
  return wouldShow(path, sample, keysIn(sample));
}

/** Whether this write would give a tracked file a key that it lacks, and git would store that key unencrypted. */
export async function addsTrackedKey(path: string, bytes: Uint8Array): Promise<boolean> {
  if (!(await isTracked(path))) return false;
  const held = keysIn(await readLimited(path, STATE_LIMITS.bytes).catch(() => new Uint8Array()));
  const added = keysIn(bytes).filter((key) => !held.includes(key));
  return added.length > 0 && wouldShow(path, bytes, added);
}

/**
 * Refuses to write a plain key into a file that git tracks, if `isForbidden`. It asks only then, because the answer may
 * need the cluster. Errors: `tracked`.
 */
export function keyGuard(isForbidden: () => Promise<boolean> = async () => true): KeyGuard {
  return async (path, bytes) => {
    if ((await addsTrackedKey(path, bytes)) && (await isForbidden())) throw refusal(path);
  };
}

/** Checks several writes before the first is made, so that one refusal has the command for all. Errors: `tracked`. */
export async function guardAll(guard: KeyGuard, writes: readonly Parameters<KeyGuard>[]): Promise<void> {
  const refused: string[] = [];
  for (const [path, bytes] of writes) {
    await guard(path, bytes).catch((error: unknown) => {
      if (!isTrackedRefusal(error)) throw error;
      refused.push(path);
    });
  }
  if (refused.length > 0) throw refusal(...refused);
}

export function isTrackedRefusal(error: unknown): error is StoreError {
  return error instanceof StoreError && error.kind === 'tracked';
}

function refusal(...paths: string[]): StoreError {
  const problem = 'tracked by git in plain text. This cluster has had a leak, so Ichor writes no key there';
  return new StoreError('tracked', paths.join(', '), `${problem}.\n${untrackAdvice(paths, 'try again')}`);
}

/**
 * How to untrack files. Until the removal is committed, git stash still saves such a file, and restores it as a tracked
 * one. Until it is pushed, a rebase deletes the file.
 */
export function untrackAdvice(paths: readonly string[], then: string): string {
  const commands = [...Map.groupBy(paths, (path) => dirname(path))].map(
    ([folder, each]) =>
      `git -C ${shellQuote(folder)} rm --cached -- ${each.map((path) => shellQuote(basename(path))).join(' ')}`,
  );
  const them = paths.length === 1 ? 'it' : 'them';
  return `Untrack ${them}, commit and push the removal, and then ${then}. Run: ${commands.join(' && ')}`;
}

async function isTracked(path: string): Promise<boolean> {
  // The folder may not exist yet.
  return (await trackedByGit(dirname(path), [basename(path)]).catch(() => [])).length > 0;
}

async function wouldShow(path: string, bytes: Uint8Array, keys: readonly string[]): Promise<boolean> {
  return showsKey(await storedByGit(dirname(path), basename(path), bytes), keys);
}
