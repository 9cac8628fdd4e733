import { mkdir, readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';
import { ROOT } from '../../architecture/sources.ts';
import { folderOf } from '../../support/folder.ts';
import { describeReal } from '../../support/real.ts';
import { output } from '../../support/run.ts';
import { toolPath } from '../../tools/tools.ts';
import { placeProgram } from '../build/files.ts';
import { withConsole } from '../vm/console.ts';
import { packInitramfs } from '../vm/image.ts';
import { qemuIn } from '../vm/machine.ts';
import { ensureVmPackages, KERNEL } from '../vm/packages.ts';

const SHARES = { usr: '/usr', checkout: ROOT, node: dirname(process.execPath) };

/** Boots a guest that runs `power-cycles.ts`, and returns its console output. */
async function runGuest(): Promise<string> {
  const packages = await ensureVmPackages();
  await using folder = await folderOf({});
  const [tree, initramfs] = [join(folder.path, 'tree'), join(folder.path, 'initramfs')];
  await placeProgram(join(import.meta.dirname, 'host.sh'), join(tree, 'init'));
  await placeProgram(join(import.meta.dirname, 'machined.sh'), join(tree, 'rootfs/sbin/init'));
  await placeProgram(join(packages, 'usr/bin/busybox'), join(tree, 'rootfs/busybox'));
  await placeProgram(toolPath('rig-pivot'), join(tree, 'tools/rig-pivot'));
  for (const path of 'proc sys dev run system tmp var opt'.split(' ')) await mkdir(join(tree, 'rootfs', path));
  await packInitramfs(initramfs, tree, packages, ['overlay', '9p', '9pnet_virtio']);

  const log = join(folder.path, 'console.log');
  const [qemu, ...args] = [
    ...qemuIn(packages, `file:${log}`),
    ...['-m', '1024', '-no-reboot', '-kernel', join(packages, `boot/vmlinuz-${KERNEL}`), '-initrd', initramfs],
    ...['-append', 'console=ttyS0 quiet panic=-1 mitigations=off no_timer_check'],
    ...Object.entries(SHARES).flatMap(([tag, path]) => [
      '-virtfs',
      `local,path=${path},mount_tag=${tag},security_model=none,readonly=on,multidevs=remap`,
    ]),
  ];
  await withConsole(log, output(qemu, args, { timeoutMs: 1_200_000 }));
  return await readFile(log, 'utf8');
}

describeReal('a test node on a host with cgroup v2', { tools: ['rig-pivot'], root: true, linux: true }, () => {
  it('can delegate its controllers in its first boot, after a reboot and after a power cycle', async () => {
    const boot = ['starts in 0::/', 'pods have cpuset cpu memory pids'];

    const printed = await runGuest();

    expect(printed.match(/(?<=^node: ).*/gm), printed).toEqual([
      ...boot,
      ...boot,
      ...boot,
      'leaves 2 groups',
      'removed',
    ]);
    expect(printed.match(/reboots|halted/g), printed).toEqual(['reboots', 'halted', 'halted']);
  }, 1_800_000);
});
