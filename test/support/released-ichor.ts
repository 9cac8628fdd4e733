import { readFile, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { folderOf } from './folder.ts';
import { output } from './run.ts';
import { buildSettings } from './user-settings.ts';

const ROOT = join(import.meta.dirname, '..', '..');

/** The commits of the releases, whose stored data every later version opens. */
export const RELEASES = [
  'fa625ab',
  '049db94',
  'ef8b4d6',
  '6e3ba07f',
  '746c4618',
  '81c49665',
  'eb35aefc',
  '1b907d97',
  'ecaa2f9f',
  '9e5bbeb2',
  'e8d73b15',
  '0415cc5f',
  '9b27621d',
  'e077bdcd',
  'a96cfd8b',
  '88ad189d',
  '5c4021a4',
  '01578646',
  'c3189613',
] as const;

/** Replaces the first `find` in a file of the repository. */
export interface SourceEdit {
  readonly file: string;
  readonly find: string;
  readonly replace: string;
}

/** Checks out and builds a release in a temporary folder. Needs the git history. */
export async function checkOutRelease(
  release: string,
  edit?: SourceEdit,
): Promise<{ readonly path: string } & AsyncDisposable> {
  const folder = await folderOf({});
  await output('git', ['archive', '--output', join(folder.path, 'release.tar'), release], {
    cwd: ROOT,
    env: buildSettings(),
  });
  await output('tar', ['-xf', 'release.tar'], { cwd: folder.path });
  if (edit !== undefined) {
    const text = await readFile(join(folder.path, edit.file), 'utf8');
    if (!text.includes(edit.find)) throw new Error(`${edit.file} does not contain ${edit.find}`);
    await writeFile(join(folder.path, edit.file), text.replace(edit.find, edit.replace));
  }
  await symlink(join(ROOT, 'node_modules'), join(folder.path, 'node_modules'));
  await output(process.execPath, ['build.ts'], { cwd: folder.path });
  return folder;
}
