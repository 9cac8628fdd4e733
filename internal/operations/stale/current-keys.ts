import { readdir } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { keysIn } from '../../store/directory/tracked-keys.ts';
import { isUnexportedCopy } from '../../store/files/layout.ts';
import type { ClusterStore } from '../../store/index.ts';
import { readOrigin } from '../import/origin.ts';
import { sourceFileOf } from '../source/file.ts';
import { type KeysInGit, keysInGit, type Places } from './keys-in-git.ts';
import { currentSecretsMatcher } from './secrets-matcher.ts';

/** What the search depends on, besides the store. */
export interface CurrentKeysSearch extends Places {
  readonly now: number;
  /** Whether the nodes have left the bundle's secrets behind. */
  readonly isOutdated?: boolean;
}

/**
 * Finds the cluster's current keys in git. It searches the work trees that a plan searches and the given places, and also
 * the last export and the `--to` files, wherever they are.
 */
export async function currentKeysInGit(
  store: ClusterStore,
  { folders = [], files = [], now, isOutdated }: CurrentKeysSearch,
): Promise<KeysInGit> {
  const { directory, kept } = store;
  const origin = directory === undefined ? undefined : await readOrigin(directory);
  const operations = await store.listOperations().catch(() => []);
  const sources = [kept?.bundlePath, origin?.path].flatMap((path) => path ?? []);
  const named = [(await kept?.lastExport())?.path, ...operations.map(({ spec }) => sourceFileOf(spec))];
  const places = {
    folders: [directory ?? [], ...sources.map((path) => dirname(path)), ...folders].flat(),
    files: [...sources, ...named.flatMap((path) => path ?? []), ...(await Promise.all(files.map(withCopies))).flat()],
  };
  // A spare copy has the current keys even if the bundle has lost them.
  const isSpareCopy = (text: string, path: string): boolean =>
    isUnexportedCopy(basename(path)) && keysIn(Buffer.from(text)).length > 0;
  return keysInGit(places, isOutdated ? isSpareCopy : await currentSecretsMatcher(store, now));
}

/** A credential file, and the copies that Ichor makes beside it. */
async function withCopies(path: string): Promise<string[]> {
  const folder = dirname(path);
  const names = await readdir(folder).catch(() => []);
  return [path, ...names.filter((name) => name.startsWith(`${basename(path)}.`)).map((name) => join(folder, name))];
}
