import { symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { folderOf } from './folder.ts';
import { output } from './run.ts';

const ROOT = join(import.meta.dirname, '..', '..');

/** The commit of the first release, which every later version stays compatible with. */
const RELEASE = 'fa625ab';

/** Checks out and builds the first release in a temporary folder. Needs the git history. */
export async function checkOutRelease(): Promise<{ readonly path: string } & AsyncDisposable> {
  const folder = await folderOf({});
  await output('git', ['archive', '--output', join(folder.path, 'release.tar'), RELEASE], { cwd: ROOT });
  await output('tar', ['-xf', 'release.tar'], { cwd: folder.path });
  await symlink(join(ROOT, 'node_modules'), join(folder.path, 'node_modules'));
  await output(process.execPath, ['build.ts'], { cwd: folder.path });
  return folder;
}
