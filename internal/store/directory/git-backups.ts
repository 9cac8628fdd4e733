import { existsSync, globSync } from 'node:fs';
import { basename, dirname, join, matchesGlob } from 'node:path';
import { stageableByGit, trackedBelow } from '../../../pkg/files/index.ts';
import { BACKUP_PATTERNS, keepOutOfGit } from './git-guard.ts';

/**
 * Adds the ignore rules that earlier releases left out, for the etcd backups in the subfolders of `directory` and for
 * the `listed` ones, which may be anywhere. Returns the paths of those that git tracks, and untracks none. `unignored`
 * has the others that git could still stage, as in a read-only folder. For the `unknown` ones, git has failed.
 */
export async function guardBackups(
  directory: string,
  listed: readonly string[],
): Promise<Readonly<Record<'tracked' | 'unignored' | 'unknown', readonly string[]>>> {
  const patterns = BACKUP_PATTERNS.map((pattern) => `{.,*}/${pattern}`);
  const nearby = globSync(patterns, { cwd: directory });
  // With a controller, other users can write the list, so a path counts only if a backup is there.
  const isBackup = (path: string): boolean =>
    BACKUP_PATTERNS.some((pattern) => matchesGlob(basename(path), pattern)) && existsSync(path);
  const paths = [...nearby.map((name) => join(directory, name)), ...listed.filter(isBackup)];
  const folders = new Set(paths.map((path) => dirname(path)));
  for (const folder of folders) await keepOutOfGit(folder, { named: BACKUP_PATTERNS, plain: [] });
  const tracked = new Set<string>();
  for (const folder of new Set([directory, ...folders])) {
    const names = await trackedBelow(folder, BACKUP_PATTERNS);
    if (Array.isArray(names)) for (const name of names) tracked.add(join(folder, name));
  }
  const unignored = new Set<string>();
  const unknown = new Set<string>();
  const untracked = paths.filter((each) => !tracked.has(each));
  for (const [folder, files] of Map.groupBy(untracked, (path) => dirname(path))) {
    const names = files.map((path) => basename(path));
    const visible = await stageableByGit(folder, names).catch(() => []);
    if ('gitError' in visible) for (const path of files) unknown.add(path);
    else for (const name of visible) unignored.add(join(folder, name));
  }
  return { tracked: [...tracked], unignored: [...unignored], unknown: [...unknown] };
}
