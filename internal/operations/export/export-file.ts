import { realpath } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import {
  excludeFromGit,
  gitCanReplace,
  gitPattern,
  gitTopOf,
  isIgnoredByGit,
  shellQuote,
  trackingOf,
} from '../../../pkg/files/index.ts';
import { EXPORT_PATTERN, revealTopIgnoreFile } from '../../store/directory/git-guard.ts';
import { writeIgnored, writeKeyFile, writePrivateFile, writeSideFile } from '../handoff/private-file.ts';
import type { ExportedBundle } from './export-bundle.ts';

const COPY_STAYS = 'Ichor keeps its copy of the new keys until you export';

/** Writes an export with mode 0600, and keeps a plain one out of git. */
export function writeExport(path: string, { bytes, encrypted }: ExportedBundle): Promise<void> {
  return encrypted ? writePrivateFile(path, bytes) : writeKeyFile(path, bytes);
}

/**
 * Writes an export that Ichor has named. Git ignores even an encrypted one, so that `git clean` leaves it, except in a
 * work tree other than that of the cluster's `directory`. There, the owner means to commit it.
 */
export async function writeDefaultExport(
  path: string,
  { bytes, encrypted }: ExportedBundle,
  directory: string | undefined,
): Promise<void> {
  if (!(await isInOtherWorkTree(path, directory)))
    return writeIgnored(path, bytes, { named: [EXPORT_PATTERN], plain: encrypted ? [] : [basename(path)] });
  await revealTopIgnoreFile(dirname(path));
  // A plain export's rule has its exact name, because a pattern would also hide the encrypted ones.
  return encrypted ? writePrivateFile(path, bytes) : writeSideFile(path, bytes);
}

/** Says so if git ignores an export, because a job that commits the folder then saves nothing. */
export async function ignoredExportNotes(path: string, { encrypted }: ExportedBundle): Promise<string[]> {
  const [folder, name] = [dirname(path), basename(path)];
  if (!(await isIgnoredByGit(folder, name))) return [];
  if (!encrypted) return ['git ignores this export, so a commit does not save it'];
  return [`git ignores this export. To commit it, run: git -C ${shellQuote(folder)} add -f -- ${shellQuote(name)}`];
}

/** Why an export must not replace the spare copy in the cluster's `directory`, if git could destroy it. */
export async function whyCopyStays(
  path: string,
  { encrypted }: ExportedBundle,
  directory: string,
): Promise<string | undefined> {
  if (encrypted && (await isInOtherWorkTree(path, directory)))
    return `git clean or a checkout could remove this file. ${COPY_STAYS} outside this repository`;
  const risk = await riskFromGit(path);
  return risk && `${risk}. ${COPY_STAYS} without --to, or outside the repository`;
}

async function riskFromGit(path: string): Promise<string | undefined> {
  const [folder, name] = [dirname(path), basename(path)];
  if (await gitCanReplace(folder, name)) {
    return (await trackingOf(path)) === true
      ? 'git tracks this file, so a checkout could undo the export'
      : 'git clean or a checkout could remove this file';
  }
  // The owner's own rule may not be committed, and a reset would then take it back.
  return excludeFromGit(folder, [gitPattern(name)]).then(
    () => undefined,
    () => 'git clean could remove this file, because .git/info/exclude cannot be written',
  );
}

async function isInOtherWorkTree(path: string, directory: string | undefined): Promise<boolean> {
  // A TalosCluster's directory of credentials may not exist.
  const topOf = (folder: string): Promise<string | undefined> => realpath(folder).then(gitTopOf, () => undefined);
  const top = await topOf(dirname(path));
  return top !== undefined && (directory === undefined || top !== (await topOf(directory)));
}
