import { existsSync } from 'node:fs';
import { mkdir, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { toolPath } from '../tools/tools.ts';

/** Creates a directory of links to talosctl, kubectl and etcdctl, for users to add to their PATH. */
export async function toolDirectory(clusterFiles: string): Promise<string> {
  const directory = join(clusterFiles, 'rig/bin');
  await mkdir(directory, { recursive: true });
  for (const name of ['talosctl', 'kubectl', 'etcdctl']) {
    const link = join(directory, name);
    if (!existsSync(link)) await symlink(toolPath(name), link);
  }
  return directory;
}
