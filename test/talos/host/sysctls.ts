import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** The sysctls that Talos and the kubelet change for the whole host, because they are not namespaced. */
const NAMES = [
  'fs.aio-max-nr',
  'fs.inotify.max_user_instances',
  'kernel.panic',
  'kernel.panic_on_oops',
  'vm.overcommit_memory',
];

/** Saves the host's sysctl values before the first cluster starts. Does nothing if they are already saved. */
export function saveSysctls(directory: string): void {
  const file = join(directory, 'sysctls.json');
  if (existsSync(file)) return;
  const values = NAMES.map((name) => [name, readFileSync(pathOf(name), 'utf8').trim()]);
  writeFileSync(file, JSON.stringify(Object.fromEntries(values)));
}

/** Restores the host's saved sysctl values after the last cluster is removed. */
export function restoreSysctls(directory: string): void {
  const file = join(directory, 'sysctls.json');
  if (!existsSync(file)) return;
  const values = JSON.parse(readFileSync(file, 'utf8')) as Record<string, string>;
  for (const [name, value] of Object.entries(values)) writeFileSync(pathOf(name), value);
  rmSync(file);
}

function pathOf(name: string): string {
  return `/proc/sys/${name.replaceAll('.', '/')}`;
}
