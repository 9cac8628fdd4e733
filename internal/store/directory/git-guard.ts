import { readdir } from 'node:fs/promises';
import { join, relative, sep } from 'node:path';
import { excludeFromGit, gitPattern, stopExcludingFromGit, visibleToGit } from '../../../pkg/files/index.ts';
import { ENCRYPTION_PATCH_DOCUMENT, RECORD_DOCUMENTS } from '../documents.ts';
import { fromFileSystem, StoreError } from '../error.ts';
import { credentialPath, isOwnDocument, LAST_EXPORT, UNEXPORTED_PATTERN } from './layout.ts';
import type { Inspection } from './modes.ts';

/** What to keep out of git in one directory. */
export interface GitRules {
  /** Patterns to ignore. */
  readonly ignore: readonly string[];
  /** Files that will hold plain keys. Git must confirm that it ignores them. */
  readonly plain: readonly string[];
  /** Whether the ignore rules must still apply after the directory is moved. */
  readonly isMovable?: boolean;
}

/** Matches the temporary file of an atomic write, which a killed process leaves behind. */
export const TEMPORARY_PATTERN = `**/.*.${'?'.repeat(16)}.tmp`;

/**
 * Adds ignore rules if the directory is in a git work tree. Errors: `conflict` if git would still stage a plain key.
 */
export async function keepOutOfGit(directory: string, { ignore, plain, isMovable }: GitRules): Promise<void> {
  const failure = await excludeFromGit(directory, [...ignore, TEMPORARY_PATTERN], isMovable).catch(
    (cause: unknown) => cause,
  );
  // A failure to add the rules, as in a read-only .git, matters only if git still sees a file with unencrypted keys.
  const [visible] = await visibleToGit(directory, plain);
  if (visible === undefined) return;
  const path = join(directory, visible);
  if (failure !== undefined) {
    throw fromFileSystem(failure, path, { doing: 'add it to .git/info/exclude', outcome: 'not-done' });
  }
  throw new StoreError(
    'conflict',
    path,
    'would hold plain private keys, but git tracks it or a .gitignore rule includes it. Add it to the end of .gitignore and remove it from the index',
  );
}

/**
 * Removes Ichor's git ignore rule for a file that is now encrypted. Errors are dropped, because the rotation's summary
 * warns if git still ignores the encryption patch.
 */
export async function letIntoGit(directory: string, path: string): Promise<void> {
  await stopExcludingFromGit(directory, gitPattern(relative(directory, path))).catch(() => undefined);
}

/** The git ignore rules for everything that a rotation writes, and for the further secret files in `paths`. */
export function storeGitRules(
  directory: string,
  bundle: Omit<Inspection, 'repairs'>,
  paths: readonly string[],
): GitRules {
  const further = paths.map((path) => relative(directory, path));
  const likeBundle = ['rotation.yaml', ...RECORD_DOCUMENTS, 'secrets.previous-*.yaml', UNEXPORTED_PATTERN];
  const inUse = (['talosconfig', 'kubeconfig'] as const).map((name) =>
    relative(directory, credentialPath(directory, name)),
  );
  const credentials = inUse.flatMap((path) => [`${path}.new`, `${path}.old`, `${path}.backup-*`]);
  // The bundle and current credentials get ignore rules, but are not required to be ignored: the user may track them on
  // purpose, as with git-crypt.
  const ignore = [
    ...likeBundle,
    ...further.map(gitPattern),
    ...inUse,
    ...credentials,
    'archive/secrets-*',
    'lock/',
    LAST_EXPORT,
  ];
  return bundle.isEncrypted
    ? { ignore, plain: credentials, isMovable: true }
    : {
        ignore: [...ignore, ...bundlePattern(bundle.bundleName)],
        plain: [...likeBundle, ...further, ...credentials],
        isMovable: true,
      };
}

/** The git ignore pattern for the bundle. There is none if the bundle is outside the directory that the rules cover. */
function bundlePattern(name: string): string[] {
  return name.startsWith(`..${sep}`) ? [] : [gitPattern(name)];
}

/** Adds git ignore rules for a cluster directory's existing files, in case the directory was moved. Never fails. */
export async function renewGitRules(directory: string, bundle: Omit<Inspection, 'repairs'>): Promise<void> {
  const names = await readdir(join(directory, 'documents')).catch(() => []);
  const own = names.filter(
    (name) => isOwnDocument(name) && !(bundle.isEncrypted && name === ENCRYPTION_PATCH_DOCUMENT),
  );
  const rules = storeGitRules(
    directory,
    bundle,
    own.map((name) => join(directory, 'documents', name)),
  );
  await keepOutOfGit(directory, { ...rules, plain: [] }).catch(() => undefined);
  if (bundle.isEncrypted) await letIntoGit(directory, join(directory, bundle.bundleName));
}
