import { mkdir, readdir, rm, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { cacheDirectory, ensureArtefact } from '../../support/artefact.ts';
import { output, type RunOptions } from '../../support/run.ts';
import { hash } from '../../tools/pins.ts';

/** The VM's Debian kernel. Talos 1.14 uses overlay options that need a recent one, and ships 6.18 itself. */
export const KERNEL = '6.18.15+deb13-amd64';

const SUITES = ['trixie', 'trixie-backports'];
const FOR_GUEST = ['udev', 'kmod', 'xfsprogs', 'lvm2', 'mdadm', 'runc', 'busybox-static'];
const FOR_HOST = ['qemu-system-x86', 'squashfs-tools', 'fdisk', 'chrony'];

export const LIBRARIES = 'usr/lib/x86_64-linux-gnu';

/** Unpacks the Debian 13 packages of the VM, with their dependencies. Installs nothing. Returns the directory. */
export function ensureVmPackages(): Promise<string> {
  const key = hash(KERNEL, ...SUITES, ...FOR_GUEST, ...FOR_HOST);
  return ensureArtefact(cacheDirectory(), { name: 'talos/vm-packages', key, make: unpack });
}

/** The command line for a packaged program. It uses the packaged C library, which may be newer than the host's. */
export function packaged(packages: string, path: string): string[] {
  return [...loaderIn(packages), '--argv0', basename(path), join(packages, path)];
}

export function runPackaged(packages: string, path: string, args: string[], options?: RunOptions): Promise<string> {
  const [loader = '', ...rest] = packaged(packages, path);
  return output(loader, [...rest, ...args], options);
}

/** The shared libraries that a packaged program loads. */
export async function librariesOf(packages: string, path: string): Promise<string[]> {
  const [loader = '', ...rest] = loaderIn(packages);
  const listed = await output(loader, [...rest, '--list', join(packages, path)]);
  return [...listed.matchAll(/=> (\S+)/g)].flatMap(([, library]) => library ?? []);
}

function loaderIn(packages: string): string[] {
  const libraries = join(packages, LIBRARIES);
  return [join(libraries, 'ld-linux-x86-64.so.2'), '--library-path', `${libraries}:${libraries}/systemd`];
}

async function unpack(out: string): Promise<void> {
  const state = join(out, 'apt');
  const archives = join(state, 'archives');
  const apt = await privateApt(state);
  await apt('update');
  await apt('install', '--yes', '--download-only', '--no-install-recommends', ...FOR_GUEST, ...FOR_HOST);
  await apt('download', `linux-image-${KERNEL}`);
  for (const file of await readdir(archives)) {
    if (file.endsWith('.deb')) await output('dpkg-deb', ['--extract', join(archives, file), out]);
  }
  await rm(state, { recursive: true });
  await runPackaged(out, 'usr/sbin/depmod', ['--basedir', join(out, 'usr'), KERNEL]);
}

/** apt-get with its own lists and an empty package database, on the Debian mirror that the host uses. */
async function privateApt(state: string): Promise<(...args: string[]) => Promise<string>> {
  const targets = await output('apt-get', ['indextargets', '--format', '$(REPO_URI)', 'Label: Debian']);
  const [mirror] = targets.split('\n');
  if (!mirror) throw new Error('the VM needs a Debian host whose package lists are up to date: run apt-get update');
  for (const path of ['lists/partial', 'archives/partial', 'parts'])
    await mkdir(join(state, path), { recursive: true });
  const signed = '[signed-by=/usr/share/keyrings/debian-archive-keyring.gpg]';
  await writeFile(
    join(state, 'sources.list'),
    SUITES.map((suite) => `deb ${signed} ${mirror} ${suite} main\n`),
  );
  await writeFile(join(state, 'status'), '');
  const options = [
    `Dir::Etc::SourceList=${state}/sources.list`,
    `Dir::Etc::SourceParts=${state}/parts`,
    `Dir::State::Lists=${state}/lists`,
    `Dir::State::status=${state}/status`,
    `Dir::Cache=${state}`,
    `Dir::Cache::Archives=${state}/archives`,
    'APT::Sandbox::User=root',
  ].flatMap((option) => ['-o', option]);
  return (...args) => output('apt-get', ['-qq', ...options, ...args], { cwd: join(state, 'archives') });
}
