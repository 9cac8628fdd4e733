import { existsSync } from 'node:fs';
import { realpath, stat } from 'node:fs/promises';
import { dirname, join, relative, sep } from 'node:path';
import { findBundle, isStoreName, RENDERED_DIRECTORY } from '../store/index.ts';
import { CliError } from './cli-error.ts';

/**
 * Refuses an output path that Ichor manages in the cluster directory, whether or not the file exists. Overwriting a
 * rotation record or an operation would destroy a rotation in progress and its new keys. The check follows symlinks and
 * ignores case. Errors: `refused`, with the file's name in the directory.
 */
export async function refuseOwnFile(path: string, directory: string): Promise<void> {
  const own = await ownNameOf(path, directory);
  if (own === undefined) return;
  throw new CliError(
    'refused',
    `${path} is ${own} in the cluster directory, which Ichor manages`,
    'Choose another file. Nothing was changed.',
  );
}

async function ownNameOf(path: string, directory: string): Promise<string | undefined> {
  // The credentials directory of a TalosCluster is only created when it is needed.
  if (!existsSync(directory)) return undefined;
  const { dev, ino } = await stat(directory, { bigint: true });
  const place = await withoutLinks(path);
  const bundle = findBundle(directory);
  if (bundle !== undefined && place === (await withoutLinks(bundle))) return relative(directory, bundle);
  for (let folder = dirname(place); ; folder = dirname(folder)) {
    const found = await stat(folder, { bigint: true }).catch(() => undefined);
    if (found?.dev === dev && found.ino === ino) {
      const name = relative(folder, place);
      // Case is ignored. On a case-sensitive file system, this refuses a few names unnecessarily.
      const [first = '', second = ''] = name.toLowerCase().split(sep);
      return isStoreName(first === RENDERED_DIRECTORY ? second : first) ? name : undefined;
    }
    if (folder === dirname(folder)) return undefined;
  }
}

/** Resolves symlinks in the path's parent directories. Directories that do not exist yet keep their names. */
async function withoutLinks(path: string): Promise<string> {
  const folder = dirname(path);
  if (folder === path) return path;
  const above = await realpath(folder).catch(() => withoutLinks(folder));
  return join(above, relative(folder, path));
}
