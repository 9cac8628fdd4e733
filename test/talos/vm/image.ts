import { readFileSync } from 'node:fs';
import { copyFile, mkdir, readdir, rm, symlink, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { cacheDirectory, ensureArtefact } from '../../support/artefact.ts';
import type { Say } from '../../support/clock-lines.ts';
import { output } from '../../support/run.ts';
import { hash } from '../../tools/pins.ts';
import { ensureTalosSource, ensureTools, toolPath } from '../../tools/tools.ts';
import { placeProgram } from '../build/files.ts';
import { ensureVmPackages, KERNEL, LIBRARIES, librariesOf, runPackaged } from './packages.ts';

/** What a VM boots from, and the programs that run it. */
export interface VmParts {
  readonly packages: string;
  readonly kernel: string;
  readonly initramfs: string;
}

/** The packaged programs that Talos calls on metal, by their paths in the root file system. */
const PROGRAMS: Readonly<Record<string, string>> = {
  'usr/libexec/udevadm': 'usr/bin/udevadm',
  'usr/bin/modprobe': 'usr/bin/kmod',
  ...Object.fromEntries(
    ['mkfs.xfs', 'xfs_growfs', 'xfs_repair', 'lvm', 'mdadm', 'runc'].map((name) => [
      `usr/bin/${name}`,
      `usr/sbin/${name}`,
    ]),
  ),
};

const MODULES = [
  ...['loop', 'squashfs', 'overlay', 'configfs', 'xfs', 'dm_mod', 'virtio_blk', 'virtio_net', 'virtio_rng'],
  ...['nf_tables', 'nf_conntrack', 'br_netfilter', 'veth'],
];

/** Talos looks for the list of built-in modules under the version of its own kernel. */
const TALOS_KERNEL = '6.18.51-talos';

const SOURCES = ['image.ts', 'init.sh', 'udevadm.sh'].map((name) => join(import.meta.dirname, name));

/** Builds a metal-mode Talos from `rootfs`, the root file system of the container-mode nodes. */
export async function ensureVmParts(rootfs: string, say: Say): Promise<VmParts> {
  await ensureTools(['talos-init'], say);
  const packages = await ensureVmPackages();
  const talos = join(await ensureTalosSource('test/tools/talos'), 'talos');
  const initramfs = await ensureArtefact(cacheDirectory(), {
    name: 'talos/vm-initramfs',
    key: hash(rootfs, packages, toolPath('talos-init'), ...SOURCES.map((file) => readFileSync(file, 'utf8'))),
    async make(out) {
      const [root, tree] = [`${out}-root`, `${out}-tree`];
      try {
        await output('cp', ['--archive', rootfs, root]);
        await convertToMetal(root, packages, talos);
        await writeInitramfs(out, tree, root, packages);
      } finally {
        for (const path of [root, tree]) await rm(path, { recursive: true, force: true });
      }
    },
  });
  return { packages, kernel: join(packages, `boot/vmlinuz-${KERNEL}`), initramfs };
}

async function convertToMetal(root: string, packages: string, talos: string): Promise<void> {
  const containerOnly = ['etc/in-container', 'bin/runc.real', 'lib64', 'lib/libc.so.6', 'lib/libseccomp.so.2'];
  for (const path of containerOnly) await rm(join(root, 'usr', path), { recursive: true });

  const place = (source: string, path: string) => placeProgram(source, join(root, path));
  for (const [path, source] of Object.entries(PROGRAMS)) {
    await place(join(packages, source), path);
    for (const library of await librariesOf(packages, source)) await place(library, join(LIBRARIES, basename(library)));
  }
  await place(join(packages, LIBRARIES, 'ld-linux-x86-64.so.2'), 'usr/lib64/ld-linux-x86-64.so.2');
  await place(join(packages, 'usr/bin/busybox'), 'usr/bin/busybox');

  await place(join(import.meta.dirname, 'udevadm.sh'), 'usr/bin/udevadm');
  await mkdir(join(root, 'usr/lib/udev/hwdb.d'));
  for (const name of ['hwdb.bin', 'hwdb.d/00.hwdb']) await writeFile(join(root, 'usr/lib/udev', name), '');
  await symlink('../libexec/udevadm', join(root, 'usr/bin/systemd-udevd'));
  for (const name of ['50-udev-default', '60-block', '60-persistent-storage']) {
    const rules = `usr/lib/udev/rules.d/${name}.rules`;
    await copyFile(join(packages, rules), join(root, rules));
  }
  await place(join(talos, 'hack/lvm.conf'), 'etc/lvm/lvm.conf');
  await place(join(packages, 'usr/share/xfsprogs/mkfs/lts_6.12.conf'), 'usr/share/xfsprogs/mkfs/lts_6.18.conf');

  const modules = `usr/lib/modules/${KERNEL}`;
  await place(join(packages, modules, 'modules.builtin'), join(modules, 'modules.builtin'));
  for (const name of ['dep', 'alias', 'softdep']) await writeFile(join(root, modules, `modules.${name}`), '');
  await symlink(KERNEL, join(root, 'usr/lib/modules', TALOS_KERNEL));
}

async function writeInitramfs(out: string, tree: string, root: string, packages: string): Promise<void> {
  for (const path of ['proc', 'sys', 'dev', 'root']) await mkdir(join(tree, path), { recursive: true });
  await placeProgram(join(import.meta.dirname, 'init.sh'), join(tree, 'init'));
  await placeProgram(toolPath('talos-init'), join(tree, 'talos-init'));
  // Decompression is slow on an emulated processor, and lz4 is the cheapest.
  const squash = [root, join(tree, 'rootfs.sqsh'), '-all-root', '-comp', 'lz4', '-quiet', '-no-progress'];
  await runPackaged(packages, 'usr/bin/mksquashfs', squash);
  await packInitramfs(out, tree, packages, MODULES);
}

/** Adds busybox and these kernel modules to `tree`, and packs it. The modules' names give the order to load them in. */
export async function packInitramfs(out: string, tree: string, packages: string, modules: string[]): Promise<void> {
  const busybox = join(packages, 'usr/bin/busybox');
  await placeProgram(busybox, join(tree, 'busybox'));
  await mkdir(join(tree, 'modules'));
  for (const [index, module] of (await modulesInLoadOrder(packages, modules)).entries()) {
    const file = join(tree, 'modules', `${100 + index}-${basename(module)}`);
    await copyFile(module, file);
    await output(busybox, ['unxz', file]);
  }
  const input = (await readdir(tree, { recursive: true })).sort().join('\n');
  await output(busybox, ['cpio', '-o', '-H', 'newc', '-F', out], { cwd: tree, input });
}

async function modulesInLoadOrder(packages: string, modules: string[]): Promise<string[]> {
  const args = ['--dirname', join(packages, 'usr'), '--set-version', KERNEL, '--show-depends', '--all', ...modules];
  const listed = await runPackaged(packages, 'usr/sbin/modprobe', args);
  return [...new Set([...listed.matchAll(/^insmod (\S+)/gm)].flatMap(([, file]) => file ?? []))];
}
