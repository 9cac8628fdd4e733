import { join, relative } from 'node:path';
import { excludeFromGit, gitPattern, stopExcludingFromGit, visibleToGit } from '../../../pkg/files/index.ts';
import { RECORD_DOCUMENTS } from '../documents.ts';
import { fromFileSystem, StoreError } from '../error.ts';
import { credentialPath } from './layout.ts';
import type { Inspection } from './modes.ts';

/** What to keep out of git in one directory. */
export interface GitRules {
  /** Patterns to ignore. */
  readonly ignore: readonly string[];
  /** Files that will hold plain keys. Git must confirm that it ignores them. */
  readonly plain: readonly string[];
}

/** Matches the temporary file of an atomic write, which a killed process leaves behind. */
export const TEMPORARY_PATTERN = `**/.*.${'?'.repeat(16)}.tmp`;

/** Applies the rules if the directory is in a git work tree. Errors: `conflict` if git would still stage a plain key. */
export async function keepOutOfGit(directory: string, { ignore, plain }: GitRules): Promise<void> {
  const failure = await excludeFromGit(directory, [...ignore, TEMPORARY_PATTERN]).catch((cause: unknown) => cause);
  // A read-only .git does no harm if the user's own rules cover the files.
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

/** Removes the rule that an earlier version added for an encrypted file. The summary warns if git still ignores it. */
export async function letIntoGit(directory: string, path: string): Promise<void> {
  await stopExcludingFromGit(directory, gitPattern(relative(directory, path))).catch(() => undefined);
}

/** The rules for everything that a rotation writes, and for the further secret files in `paths`. */
export function storeGitRules(directory: string, bundle: Inspection, paths: readonly string[]): GitRules {
  const further = paths.map((path) => relative(directory, path));
  const likeBundle = ['rotation.yaml', ...RECORD_DOCUMENTS, 'secrets.previous-*.yaml'];
  const credentials = (['talosconfig', 'kubeconfig'] as const)
    .map((name) => relative(directory, credentialPath(directory, name)))
    .flatMap((path) => [`${path}.new`, `${path}.old`, `${path}.backup-*`]);
  const ignore = [...likeBundle, ...further.map(gitPattern), ...credentials, 'archive/secrets-*', 'lock/'];
  return bundle.isEncrypted
    ? { ignore, plain: credentials }
    : { ignore: [...ignore, bundle.bundleName], plain: [...likeBundle, ...further, ...credentials] };
}
