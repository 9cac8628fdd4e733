import { rm, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { output } from '../../support/run.ts';
import type { VmParts } from './image.ts';
import { runPackaged } from './packages.ts';

const MIB = 2 ** 20;
const BOOT_MIB = 1_000;
const DISK_MIB = 16_384;

/**
 * Writes a sparse disk on which Talos counts as installed: BOOT with a kernel and a GRUB config, which kexec reads,
 * and an empty META. Talos creates STATE and EPHEMERAL itself.
 */
export async function createDisk(disk: string, parts: VmParts, commandLine: string): Promise<void> {
  const directory = join(disk, '..');
  const [boot, grub, prototype] = [join(directory, 'boot.img'), join(directory, 'grub.cfg'), join(directory, 'proto')];
  const entry = '"A - Talos"';
  const body = `  linux /A/vmlinuz ${commandLine}\n  initrd /A/initramfs.xz\n`;
  await writeFile(grub, `set default=${entry}\nmenuentry ${entry} {\n${body}}\n`);
  // The prototype format is described in mkfs.xfs(8).
  const file = (name: string, source: string) => `${name} ---644 0 0 ${source}`;
  const folder = (name: string, ...files: string[]) => [`${name} d--755 0 0`, ...files, '$'];
  const lines = [
    ...['unused', '0 0', 'd--755 0 0'],
    ...folder('A', file('vmlinuz', parts.kernel), file('initramfs.xz', parts.initramfs)),
    ...folder('grub', file('grub.cfg', grub)),
    '$\n',
  ];
  await writeFile(prototype, lines.join('\n'));
  await createSparse(boot, BOOT_MIB);
  await runPackaged(parts.packages, 'usr/sbin/mkfs.xfs', ['-q', '-L', 'BOOT', '-p', prototype, boot]);

  await createSparse(disk, DISK_MIB);
  const input = `label: gpt\nstart=1MiB,size=${BOOT_MIB}MiB,name=BOOT\nsize=1MiB,name=META\n`;
  await runPackaged(parts.packages, 'usr/sbin/sfdisk', ['--quiet', disk], { input });
  await output('dd', [`if=${boot}`, `of=${disk}`, 'bs=1M', 'seek=1', 'conv=notrunc,sparse']);
  for (const path of [boot, grub, prototype]) await rm(path);
}

async function createSparse(path: string, mebibytes: number): Promise<void> {
  await writeFile(path, '');
  await truncate(path, mebibytes * MIB);
}
