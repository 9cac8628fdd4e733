import { execFileSync } from 'node:child_process';
import { cp, mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

/** How a container of the image starts. The Containerfile declares the same. */
export const CONTAINER = {
  User: '65532:65532',
  Env: ['PATH=/usr/local/bin'],
  Entrypoint: ['/usr/local/bin/node', '/opt/ichor/dist/ichor.js'],
  Cmd: ['controller'],
} as const;

/** Evacuation hooks are started through it. */
const SHELL = '/bin/sh';

/** Writes the image's files to `root`: the running Node.js, a shell, their shared libraries and the built program. */
export async function writeRootfs(root: string, dist: string): Promise<void> {
  const libraries = execFileSync('ldd', [process.execPath, SHELL], { encoding: 'utf8' }).match(/\/\S+(?= \(0x)/g) ?? [];
  const copy = (from: string, to: string): Promise<void> =>
    cp(from, join(root, to), { recursive: true, dereference: true });

  for (const file of new Set([SHELL, ...libraries])) await copy(file, file);
  await copy(process.execPath, 'usr/local/bin/node');
  await copy(dist, 'opt/ichor/dist');
  await copy(join(import.meta.dirname, '..', 'LICENSE'), 'opt/ichor/LICENSE');
  await writeFile(join(root, 'opt/ichor/package.json'), '{ "type": "module" }\n');
  await mkdir(join(root, 'etc'));
  await writeFile(join(root, 'etc/passwd'), 'ichor:x:65532:65532::/:/sbin/nologin\n');
  await writeFile(join(root, 'etc/group'), 'ichor:x:65532:\n');
  await writeFile(join(root, 'etc/nsswitch.conf'), 'hosts: files dns\n');
}
