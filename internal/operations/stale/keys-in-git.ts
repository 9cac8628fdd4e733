import { existsSync } from 'node:fs';
import { realpath } from 'node:fs/promises';
import { basename, dirname, join, sep } from 'node:path';
import { STATE_LIMITS } from '../../../pkg/bundle/index.ts';
import {
  blobsInGit,
  type GitListing,
  gitTopOf,
  hasGitAbove,
  hasIgnoreRule,
  homeDirectory,
  isLfsPointer,
  type ListedFile,
  listedByGit,
  readLimited,
  storedByGit,
  superprojectOf,
} from '../../../pkg/files/index.ts';
import { decodeLossy } from '../../../pkg/yaml/index.ts';
import { gapsIn } from '../../store/directory/tracked-keys.ts';
import type { TrackedFile } from '../../store/directory/tracked-text.ts';
import { findFiles, matchFiles, type ReadLimits } from './stale-files.ts';

/** Git's listing needs no walk and leaves out what it ignores, so this search can afford more files than a plan's. */
const LIMITS: ReadLimits = { files: 50_000, bytes: 128 * 2 ** 20 };

type Shows = (text: string, path: string) => boolean;

/** Where to look for keys that git has, or would get. */
export interface Places {
  /** Folders whose whole work trees are searched, with their submodules and superprojects. The nearest is first. */
  readonly folders?: readonly string[];
  /** Single files, which may be in any other work tree. */
  readonly files?: readonly string[];
}

/** The files in which git has a key in plain text, or would have it after `git add -A`. */
export interface KeysInGit {
  /** Includes those for which git failed. */
  readonly tracked: readonly TrackedFile[];
  readonly unignored: readonly TrackedFile[];
  /** The folders in which some files were not searched. */
  readonly incomplete: readonly string[];
}

/** A folder, or only some files in it. */
interface Scope {
  readonly folder: string;
  readonly names?: readonly string[];
}

/** Searches what git tracks or would add. A file counts by what git stores, so a filter may hide its keys. */
export async function keysInGit(places: Places, shows: Shows, limits: ReadLimits = LIMITS): Promise<KeysInGit> {
  const scopes = await scopesOf(places);
  const results: KeysInGit[] = [];
  const searched = new Set<string>();
  for (const scope of scopes) {
    const key = [await realpath(scope.folder), scope.names].join('\0');
    if (searched.has(key)) continue;
    searched.add(key);
    const listing = await listedByGit(scope.folder, scope.names);
    if ('gitError' in listing) {
      results.push(await searchWithoutGit(scope, listing.gitError, shows));
      continue;
    }
    results.push(await searchListing(scope.folder, listing, { shows, limits, nearest: places.folders?.[0] }));
    const inner = listing.repositories.map((name) => join(scope.folder, name));
    scopes.push(...inner.filter((folder) => existsSync(join(folder, '.git'))).map((folder) => ({ folder })));
  }
  return {
    tracked: await distinct(results.flatMap(({ tracked }) => tracked)),
    unignored: await distinct(results.flatMap(({ unignored }) => unignored)),
    incomplete: [...new Set(results.flatMap(({ incomplete }) => incomplete))],
  };
}

async function scopesOf({ folders = [], files = [] }: Places): Promise<Scope[]> {
  const scopes: Scope[] = [];
  for (const folder of folders) {
    if (!(await isInGit(folder))) continue;
    const top = (await gitTopOf(folder)) ?? folder;
    // Most of a home directory has nothing to do with the cluster, even if it is a repository of dotfiles.
    if (top === homeDirectory()) scopes.push({ folder });
    else
      for (let at: string | undefined = top; at && at !== homeDirectory(); at = await superprojectOf(at))
        scopes.push({ folder: at });
  }
  const targets = await Promise.all(files.map((path) => realpath(path).catch(() => path)));
  for (const [folder, paths] of Map.groupBy(targets, (path) => dirname(path))) {
    if (await isInGit(folder)) scopes.push({ folder, names: paths.map((path) => basename(path)) });
  }
  return scopes;
}

function isInGit(folder: string): Promise<boolean> {
  return realpath(folder).then(hasGitAbove, () => false);
}

async function searchListing(
  folder: string,
  { files }: GitListing,
  {
    shows,
    limits,
    nearest = folder,
  }: { readonly shows: Shows; readonly limits: ReadLimits; readonly nearest?: string | undefined },
): Promise<KeysInGit> {
  const listed = new Map(files.map((file) => [join(folder, file.name), file]));
  const prefix = join(nearest, sep);
  const { near = [], far = [] } = Object.groupBy(listed.keys(), (path) => (path.startsWith(prefix) ? 'near' : 'far'));
  const onDisk = await matchFiles([...near, ...far], shows, limits);
  const hits = new Set(onDisk.files);
  // The index may have a key that the file no longer has, or that was staged before a filter applied.
  const doubtful = [...listed].filter(([path, { isUnchanged, blob }]) => hits.has(path) || (blob && !isUnchanged));
  const ids = doubtful.flatMap(([, { blob }]) => blob ?? []);
  const blobs = await blobsInGit(folder, ids);
  const tracked: TrackedFile[] = [];
  const unignored: TrackedFile[] = [];
  for (const [path, file] of doubtful) {
    const staged = blobs.get(file.blob ?? '');
    const next = hits.has(path) ? await nextInGit(path, file, staged) : undefined;
    const plain = [next, staged]
      .map((bytes) => decodeLossy(bytes ?? new Uint8Array()))
      .find((text) => showsUnfolded(text, path, shows));
    if (plain === undefined) continue;
    const found = { path, gaps: gapsIn(plain, path) };
    if (file.blob === undefined) unignored.push(found);
    else tracked.push({ ...found, ...(await untrackingOf(path)) });
  }
  const isComplete = onDisk.isComplete && ids.every((id) => blobs.has(id));
  return { tracked, unignored, incomplete: isComplete ? [] : [folder] };
}

/** What the next commit would store of a file. The index answers for an unchanged one, which saves running its filter. */
async function nextInGit(
  path: string,
  { isUnchanged }: ListedFile,
  staged: Uint8Array | undefined,
): Promise<Uint8Array | undefined> {
  if (isUnchanged && staged !== undefined && !isLfsPointer(staged)) return staged;
  const bytes = await readLimited(path, STATE_LIMITS.bytes).catch(() => undefined);
  return bytes && storedByGit(dirname(path), basename(path), bytes);
}

/** A filter that only folds the lines hides nothing. */
function showsUnfolded(text: string, path: string, shows: Shows): boolean {
  return shows(text, path) || shows(text.replaceAll(/\s/g, ''), path);
}

/** The index may have a file whose folder is gone. */
async function untrackingOf(path: string): Promise<Pick<TrackedFile, 'hasIgnoreRule' | 'folder'>> {
  let folder = dirname(path);
  while (!existsSync(folder)) folder = dirname(folder);
  return { folder, hasIgnoreRule: await hasIgnoreRule(path) };
}

/** While git cannot tell, every file with a key may be tracked. */
async function searchWithoutGit({ folder, names }: Scope, gitError: string, shows: Shows): Promise<KeysInGit> {
  const paths = names?.map((name) => join(folder, name));
  const { files, isComplete } = await (paths
    ? matchFiles(paths, shows)
    : findFiles({ roots: [folder], skips: () => false }, shows));
  return { tracked: files.map((path) => ({ path, gitError })), unignored: [], incomplete: isComplete ? [] : [folder] };
}

/** Scopes overlap, and may reach a file through a symbolic link. */
async function distinct(files: readonly TrackedFile[]): Promise<TrackedFile[]> {
  const real = await Promise.all(files.map(({ path }) => realpath(path).catch(() => path)));
  return files.filter((_, at) => real.indexOf(real[at] ?? '') === at);
}
