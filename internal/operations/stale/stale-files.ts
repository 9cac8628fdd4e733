import { closeSync, constants, type Dirent, fstatSync, openSync, readFileSync, readSync } from 'node:fs';
import { opendir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { STATE_LIMITS } from '../../../pkg/bundle/index.ts';
import { gitTopOf, homeDirectory } from '../../../pkg/files/index.ts';
import { decodeLossy } from '../../../pkg/yaml/index.ts';

/** The limits of the search for stale files. It runs in every plan, so it must be quick even in a large repository. */
export const SEARCH_LIMITS = { depth: 12, entries: 20_000, files: 2_000, bytes: 64 * 2 ** 20 } as const;

const SKIPPED_FOLDERS = new Set(['.git', '.terraform', 'node_modules']);
const LIKELY_NAME = /\.(ya?ml|json|tfstate)(\.[\w-]+)?$/;
/** A binary file with an unlikely name is read only up to this size, which is enough for a machine config. */
const BINARY_FILE_BYTES = 2 ** 20;
/** The errors for a name that is gone, or is a symbolic link or a socket. */
const NO_FILE = ['ENOENT', 'ENOTDIR', 'ELOOP', 'ENXIO'];
/** How many files are read before other work gets a turn. */
const BATCH = 256;

/** How much a search may read. */
export interface ReadLimits {
  readonly files: number;
  readonly bytes: number;
}

/** The result of a search. */
export interface FoundFiles {
  readonly files: readonly string[];
  /** False if a limit ended the search, or a file could not be read. */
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

/** Searches the files below some folders by content, the nearest first. */
export async function findFiles(search: Search, matches: (text: string, path: string) => boolean): Promise<FoundFiles> {
  const listing = await listFiles(search);
  const { files, isComplete } = await matchFiles(listing.files, matches, search.limits);
  return { files, isComplete: isComplete && listing.isComplete };
}

/** Searches these files by content, those with the likeliest names first. Follows no symbolic link. */
export async function matchFiles(
  paths: readonly string[],
  matches: (text: string, path: string) => boolean,
  limits: ReadLimits = SEARCH_LIMITS,
): Promise<FoundFiles> {
  const { likely = [], other = [] } = Object.groupBy(paths, (path) => (LIKELY_NAME.test(path) ? 'likely' : 'other'));
  const files: string[] = [];
  let isComplete = paths.length <= limits.files;
  let bytesLeft = limits.bytes;
  for (const [at, path] of [...likely, ...other].slice(0, limits.files).entries()) {
    if (at % BATCH === BATCH - 1) await setImmediate();
    const content = contentOf(path, Math.min(bytesLeft, STATE_LIMITS.bytes));
    if (content === 'unread') isComplete = false;
    if (typeof content === 'string') continue;
    bytesLeft -= content.length;
    try {
      if (matches(decodeLossy(content), path)) files.push(path);
    } catch {
      // An unrelated file that cannot be parsed must not stop a rotation.
    }
  }
  return { files: files.sort(), isComplete };
}

/** Synchronous calls read thousands of small files several times faster. */
function contentOf(path: string, maxBytes: number): Buffer | 'irrelevant' | 'unread' {
  try {
    const file = openSync(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
    try {
      const facts = fstatSync(file);
      if (!facts.isFile()) return 'irrelevant';
      if (facts.size > BINARY_FILE_BYTES && !LIKELY_NAME.test(path) && isBinary(file)) return 'irrelevant';
      return facts.size > maxBytes ? 'unread' : readFileSync(file);
    } finally {
      closeSync(file);
    }
  } catch (error) {
    return NO_FILE.includes((error as NodeJS.ErrnoException).code ?? '') ? 'irrelevant' : 'unread';
  }
}

/** Git decides in the same way. */
function isBinary(file: number): boolean {
  const start = Buffer.alloc(8_000);
  return start.subarray(0, readSync(file, start, { position: 0 })).includes(0);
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
