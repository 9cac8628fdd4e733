import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { mkdir, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { type Artefact, cacheDirectory, ensureArtefact } from '../../support/artefact.ts';
import { output, run, tail } from '../../support/run.ts';
import { hash } from '../../tools/pins.ts';

/** The `nft` command, which kube-proxy runs, and its libraries. */
const NFT =
  'nftables libnftables1 libnftnl11 libmnl0 libxtables12 libjansson4 libgmp10 libedit2 libtinfo6 libbsd0 libmd0';

/** The Debian packages for what no Go module provides: runc with its libraries, a shell for test images, and nft. */
const PACKAGES = ['runc', 'libseccomp2', 'libc6', 'busybox-static', ...NFT.split(' ')];

/** Downloads and unpacks the Debian packages without installing them. Returns their directory. */
export function ensureDebian(): Promise<string> {
  return ensureArtefact(cacheDirectory(), debianArtefact());
}

/**
 * The cache entry for the unpacked packages. Their versions depend on the host's OS release, so the key includes it.
 */
export function debianArtefact(): Artefact {
  const release = existsSync('/etc/os-release') ? readFileSync('/etc/os-release', 'utf8') : '';
  return { name: 'talos/debian', key: hash(release, process.arch, ...PACKAGES), make: unpack };
}

async function unpack(out: string): Promise<void> {
  const downloads = join(out, 'packages');
  await mkdir(downloads, { recursive: true });
  await refreshLists();
  // Download as root, because apt's sandbox user cannot write here.
  const args = ['-qq', '-o', 'APT::Sandbox::User=root', 'download', ...PACKAGES];
  const first = await run('apt-get', args, { cwd: downloads });
  if (first.code !== 0) {
    // Outdated package lists name files that the mirror no longer has, so update them and retry.
    await output('apt-get', ['-qq', 'update']);
    const second = await run('apt-get', args, { cwd: downloads });
    if (second.code !== 0) throw new Error(`apt-get download ${PACKAGES.join(' ')}: ${tail(second.stderr)}`);
  }
  for (const file of await readdir(downloads)) await output('dpkg-deb', ['--extract', join(downloads, file), out]);
}

async function refreshLists(): Promise<void> {
  const lists = '/var/lib/apt/lists';
  if (!existsSync(lists)) throw new Error('fetching runc and busybox needs apt-get, so Debian or Ubuntu');
  if (readdirSync(lists).every((name) => !name.includes('Packages'))) await output('apt-get', ['-qq', 'update']);
}
