import { hash } from 'node:crypto';
import type { Dirent } from 'node:fs';
import { opendir, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { CA_TARGETS, caOf, type SecretsBundle, STATE_LIMITS } from '../../../pkg/bundle/index.ts';
import { gitTopOf, homeDirectory, readLimited } from '../../../pkg/files/index.ts';
import { isSearchable } from '../../../pkg/pki/index.ts';
import { decodeLossy } from '../../../pkg/yaml/index.ts';
import { readClusterIdDigests } from '../../store/backup-keys.ts';
import type { DocumentStore } from '../../store/index.ts';
import { readCurrentKeys, readRetiredKeys } from '../../store/retired-keys.ts';

/** The limits of the search for stale files. It runs in every plan, so it must be quick even in a large repository. */
export const SEARCH_LIMITS = { depth: 12, entries: 20_000, files: 2_000, bytes: 64 * 2 ** 20 } as const;

const SKIPPED_FOLDERS = new Set(['.git', '.terraform', 'node_modules']);
const LIKELY_NAME = /\.(ya?ml|json|tfstate)(\.[\w-]+)?$/;
/** A file with an unlikely name is read only up to this size, which is enough for a machine config. */
const OTHER_FILE_BYTES = 2 ** 20;

/** The result of a search. */
export interface FoundFiles {
  readonly files: readonly string[];
  /** False if a limit ended the search. */
  readonly isComplete: boolean;
}

/** Where to search. */
export interface Search {
  /** The directories to search, nearest first. */
  readonly roots: readonly string[];
  /** Files and folders to leave out. */
  skips(path: string): boolean;
  readonly limits?: { readonly [Name in keyof typeof SEARCH_LIMITS]: number };
}

/**
 * Returns a predicate for text that contains one of the cluster's nine secrets, plain or in base64. It also matches
 * earlier cluster IDs and encryption keys, because an old config shares nothing with a fully rotated bundle.
 */
export async function secretsMatcher(
  store: Pick<DocumentStore, 'readDocument'>,
  bundle: SecretsBundle,
): Promise<(text: string) => boolean> {
  const encryptionKeys = [...(await readCurrentKeys(store, bundle)), ...(await readRetiredKeys(store))];
  const privateKeys = [...CA_TARGETS.map((target) => caOf(bundle, target).key), bundle.serviceAccount.privateKey];
  const values = [
    ...[bundle.trustdToken, bundle.bootstrapToken, bundle.clusterSecret].map((secret) => secret.expose()),
    ...encryptionKeys.map(({ secret }) => secret.expose()),
    // Search for a private key by one line of its PEM block, which matches at any indentation.
    ...privateKeys.flatMap((key) => /^[A-Za-z0-9+/]{64}/m.exec(key.expose()) ?? []),
  ];
  const needles = values.filter(isSearchable).flatMap((value) => [value, ...base64Forms(value)]);
  const clusterIds = new Set(await readClusterIdDigests(store, bundle));
  const hasClusterId = (text: string): boolean =>
    [...text.matchAll(/\b(?:id|clusterID)\\?["']?: *\\?["']?([\w+/-]{43}=)/g)].some(([, id = '']) =>
      clusterIds.has(hash('sha256', id)),
    );
  return (text) => needles.some((needle) => text.includes(needle)) || hasClusterId(text);
}

/** What a value looks like inside base64 text, at each of the three offsets that it can have. */
function base64Forms(value: string): string[] {
  return [0, 1, 2].map((skip) =>
    Buffer.from(value).toString('base64', skip, skip + Math.floor((value.length - skip) / 3) * 3),
  );
}

/** Searches files by content, the nearest and likeliest first. Follows no symbolic link. */
export async function findFiles(search: Search, matches: (text: string, path: string) => boolean): Promise<FoundFiles> {
  const { limits = SEARCH_LIMITS } = search;
  const listing = await listFiles(search);
  const ordered = listing.files.toSorted((a, b) => Number(LIKELY_NAME.test(b)) - Number(LIKELY_NAME.test(a)));
  const files: string[] = [];
  let isComplete = listing.isComplete && ordered.length <= limits.files;
  let bytesLeft = limits.bytes;
  for (const path of ordered.slice(0, limits.files)) {
    const limit = LIKELY_NAME.test(path) ? STATE_LIMITS.bytes : OTHER_FILE_BYTES;
    try {
      const { size } = await stat(path);
      if (size > limit) continue;
      if (size > bytesLeft) {
        isComplete = false;
        continue;
      }
      bytesLeft -= size;
      if (matches(decodeLossy(await readLimited(path, limit)), path)) files.push(path);
    } catch {
      // An unrelated file that cannot be read must not stop a rotation.
    }
  }
  return { files: files.sort(), isComplete };
}

/** Searches like {@link findFiles}, and returns what `read` makes of each file that it recognises. */
export async function collectFiles<T>(
  search: Search,
  read: (text: string, path: string) => T | undefined,
): Promise<T[]> {
  const found = new Map<string, T | undefined>();
  const { files } = await findFiles(search, (text, path) => {
    found.set(path, read(text, path));
    return true;
  });
  return files.map((path) => found.get(path)).filter((each) => each !== undefined);
}

/** These folders, followed by the tops of their git work trees. */
export async function withWorkTrees(folders: readonly string[]): Promise<string[]> {
  return [...new Set([...folders, ...(await workTreesOf(folders))])];
}

/** The tops of the git work trees that hold these folders. */
export async function workTreesOf(folders: readonly string[]): Promise<string[]> {
  const tops = await Promise.all(folders.map((folder) => gitTopOf(folder).catch(() => undefined)));
  return [...new Set(tops.filter((top) => top !== undefined))];
}

async function listFiles({ roots, skips, limits = SEARCH_LIMITS }: Search): Promise<FoundFiles> {
  const files: string[] = [];
  const seen = new Set<string>();
  let entries = 0;
  let isComplete = true;
  for await (const { entry, path, depth, enter } of walk(roots)) {
    entries += 1;
    if (entries > limits.entries) return { files, isComplete: false };
    if (seen.has(path) || skips(path)) continue;
    seen.add(path);
    if (entry.isFile()) files.push(path);
    // Do not descend from the home directory, because most of its folders have nothing to do with the cluster.
    if (!entry.isDirectory() || SKIPPED_FOLDERS.has(entry.name) || dirname(path) === homeDirectory()) continue;
    if (depth < limits.depth) enter();
    else isComplete = false;
  }
  return { files, isComplete };
}

interface Visit {
  readonly entry: Dirent;
  readonly path: string;
  readonly depth: number;
  /** Queues the entries of this folder. */
  enter(): void;
}

/** Breadth first, one root after the other. */
async function* walk(roots: readonly string[]): AsyncGenerator<Visit> {
  for (const root of roots) {
    const queue = [{ folder: root, depth: 0 }];
    for (const { folder, depth } of queue) {
      for await (const entry of await opendir(folder).catch(() => [])) {
        const path = join(folder, entry.name);
        yield { entry, path, depth, enter: () => queue.push({ folder: path, depth: depth + 1 }) };
      }
    }
  }
}
