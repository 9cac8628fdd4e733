import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { realpath } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import { BundleError, STATE_LIMITS } from '../../../pkg/bundle/index.ts';
import { type SopsGaps, sopsGaps } from '../../../pkg/bundle/sops/coverage.ts';
import { hasIgnoreRule, readLimited, storedByGit, trackingOf } from '../../../pkg/files/index.ts';
import { decodeLossy } from '../../../pkg/yaml/index.ts';
import { StoreError } from '../error.ts';
import type { KeyGuard } from '../files/atomic-file.ts';
import { isEncrypted } from '../files/document-files.ts';
import { mendGitAdvice, type TrackedFile, trackedProblem, untrackAdvice } from './tracked-text.ts';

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
function showsKey(bytes: Uint8Array, keys: readonly string[]): boolean {
  const text = decodeLossy(bytes).replaceAll(/\s/g, '');
  return keys.some((key) => text.includes(key));
}

/** Those of the files that exist, and that a commit would store unencrypted, or may if git cannot tell. */
export async function trackedInPlain(paths: readonly string[]): Promise<TrackedFile[]> {
  return (await Promise.all(paths.map(ifTrackedInPlain))).flatMap((file) => file ?? []);
}

/** A warning for each of these files whose keys a commit would store unencrypted, for a write that is allowed anyway. */
export async function trackedWarnings(paths: readonly (string | undefined)[]): Promise<string[]> {
  return (await trackedInPlain(paths.flatMap((path) => path ?? []))).map(
    (file) => `warning: ${trackedProblem([file])}, so a commit could leak its keys. Untrack or encrypt it first`,
  );
}

async function ifTrackedInPlain(given: string): Promise<TrackedFile | undefined> {
  const path = await realpath(given).catch(() => undefined);
  const tracked = path === undefined ? undefined : await ifTracked(path);
  if (path === undefined || tracked === undefined) return undefined;
  const bytes = await readLimited(path, STATE_LIMITS.bytes);
  const hasKey = keysIn(bytes).length > 0;
  // The rules of a SOPS file may leave some keys out.
  if (!hasKey && isEncrypted(bytes, path)) return undefined;
  // A file without a key does not show what a filter does with one.
  const sample = hasKey ? bytes : Buffer.from(`key: ${randomBytes(32).toString('base64')}\n`);
  if (!(await wouldShow(path, sample, keysIn(sample)))) return undefined;
  return { ...tracked, path: given, gaps: gapsIn(decodeLossy(bytes), path) };
}

/** The keys that a SOPS file leaves unencrypted; `undefined` for any other content. */
export function gapsIn(text: string, path: string): SopsGaps | undefined {
  try {
    return sopsGaps(text, keysIn(Buffer.from(text)), path);
  } catch (error) {
    if (error instanceof BundleError) return undefined;
    throw error;
  }
}

/** The same for the file at this path. */
export async function gapsInFile(path: string): Promise<SopsGaps | undefined> {
  return gapsIn(decodeLossy(await readLimited(path, STATE_LIMITS.bytes)), path);
}

/** The file, if this write would give it a key that it lacks, and git would store that key unencrypted. */
export async function gainsTrackedKey(path: string, bytes: Uint8Array): Promise<TrackedFile | undefined> {
  const tracked = await ifTracked(path);
  if (tracked === undefined) return undefined;
  const held = keysIn(await readLimited(path, STATE_LIMITS.bytes).catch(() => new Uint8Array()));
  const added = keysIn(bytes).filter((key) => !held.includes(key));
  return added.length > 0 && (await wouldShow(path, bytes, added)) ? tracked : undefined;
}

/**
 * Refuses to write a plain key into a file that git tracks, if `isForbidden`. It asks only then, because the answer may
 * need the cluster. Errors: `tracked`.
 */
export function keyGuard(isForbidden: () => Promise<boolean> = async () => true): KeyGuard {
  return async (path, bytes) => {
    const file = await gainsTrackedKey(path, bytes);
    if (file !== undefined && (await isForbidden())) throw refusal([file]);
  };
}

/** Checks several writes before the first is made, so that one refusal has the command for all. Errors: `tracked`. */
export async function guardAll(writes: readonly Parameters<KeyGuard>[]): Promise<void> {
  const files = (await Promise.all(writes.map((write) => gainsTrackedKey(...write)))).flatMap((file) => file ?? []);
  if (files.length > 0) throw refusal(files);
}

/** Refuses to overwrite a file with keys while git cannot say whether it tracks that file. Errors: `tracked`. */
export async function guardUnknown(path: string): Promise<void> {
  const file = await ifTracked(path);
  if (file?.gitError !== undefined) throw refusal([file]);
}

export function isTrackedRefusal(error: unknown): error is StoreError {
  return error instanceof StoreError && error.kind === 'tracked';
}

function refusal(files: readonly TrackedFile[]): StoreError {
  const advice = mendGitAdvice(files, 'try again') ?? untrackAdvice(files, 'try again');
  // Several files may have one name, as a talosconfig and a kubeconfig do in a home directory.
  const nameOf = (path: string): string => (files.length > 1 ? path : basename(path));
  const problem = `Ichor writes no key there, because ${trackedProblem(files, nameOf)}.\n${advice}`;
  return new StoreError('tracked', files.map(({ path }) => path).join(', '), problem);
}

/** While git cannot tell, a file that exists counts as tracked. */
async function ifTracked(path: string): Promise<TrackedFile | undefined> {
  const tracking = await trackingOf(path);
  if (typeof tracking === 'boolean') return tracking ? { path, hasIgnoreRule: await hasIgnoreRule(path) } : undefined;
  return existsSync(path) ? { path, ...tracking } : undefined;
}

async function wouldShow(path: string, bytes: Uint8Array, keys: readonly string[]): Promise<boolean> {
  return showsKey(await storedByGit(dirname(path), basename(path), bytes), keys);
}
