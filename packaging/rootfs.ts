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

/** The shell that starts evacuation hooks. */
const SHELL = '/bin/sh';

/** Writes the image's files to `root`: the running Node.js, a shell, their shared libraries and the built program. */
export async function writeRootfs(root: string, dist: string): Promise<void> {
  const libraries = execFileSync('ldd', [process.execPath, SHELL], { encoding: 'utf8' }).match(/\/\S+(?= \(0x)/g) ?? [];
  for (const file of new Set([SHELL, ...libraries])) await cp(file, join(root, file), { dereference: true });
  await writeProgram(root, dist, process.execPath);
}

/** Writes everything but the shell and the shared libraries to `root`. */
export async function writeProgram(root: string, dist: string, node: string): Promise<void> {
  const copy = (from: string, to: string): Promise<void> =>
    cp(from, join(root, to), { recursive: true, dereference: true });

  await copy(node, 'usr/local/bin/node');
  await copy(dist, 'opt/ichor/dist');
  await copy(join(import.meta.dirname, '..', 'LICENSE'), 'opt/ichor/LICENSE');
  await writeFile(join(root, 'opt/ichor/package.json'), '{ "type": "module" }\n');
  await mkdir(join(root, 'etc'), { recursive: true });
  await writeFile(join(root, 'etc/passwd'), 'ichor:x:65532:65532::/:/sbin/nologin\n');
  await writeFile(join(root, 'etc/group'), 'ichor:x:65532:\n');
  await writeFile(join(root, 'etc/nsswitch.conf'), 'hosts: files dns\n');
}
