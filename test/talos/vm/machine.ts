import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { run } from '../../support/run.ts';
import { toolPath } from '../../tools/tools.ts';
import { succeeded } from '../clients.ts';
import type { CgroupVersion } from '../host/cgroups.ts';
import { attachTap, type ClusterNetwork, gatewayOf } from '../host/network.ts';
import { launch } from '../launch.ts';
import { cgroupOf, machineDirectory } from '../layout.ts';
import type { RigMachine } from '../machine.ts';
import type { ClusterRecord } from '../record.ts';
import { waitFor } from '../wait.ts';
import { acceleratorArgs } from './accelerators.ts';
import { withConsole } from './console.ts';
import { createDisk } from './disk.ts';
import type { VmParts } from './image.ts';
import { packaged } from './packages.ts';

/** Makes `machine` a QEMU guest. The faults that reach into a node's processes or files are not available. */
export function asVm(machine: RigMachine, record: ClusterRecord, parts: VmParts, cgroups: CgroupVersion): RigMachine {
  const network = { cluster: record.name, index: record.index };
  const directory = machineDirectory(record.directory, machine.name);
  const [disk, log] = [join(directory, 'disk.img'), join(directory, 'console.log')];
  const bootIds = () => readFileSync(log, 'utf8').match(/(?<=boot ID )[0-9a-f-]{36}/g) ?? [];
  const unavailable = (): never => {
    throw new Error(`${machine.name} is a VM: only its power and its network can be changed from outside`);
  };

  async function powerOn(): Promise<void> {
    if (machine.isOn()) throw new Error(`${machine.name} is on already`);
    const isNew = !existsSync(disk);
    const commandLine = kernelCommandLine(network, machine);
    if (isNew) await createDisk(disk, parts, commandLine);
    const command = qemu(parts, { disk, commandLine, tap: await attachTap(network, machine.number) });
    launch({ group: cgroupOf(record.name, machine.name), cgroups, command, log });
    await withConsole(log, started(isNew));
  }

  async function started(isNew: boolean): Promise<void> {
    await waitFor(`power on ${machine.name}`, 60_000, () => machine.isOn(), 20);
    if (isNew) await applyFirstConfig(machine.address, join(record.directory, `${machine.role}.yaml`));
  }

  return {
    ...machine,
    powerOn,
    bootId: () => bootIds().at(-1) ?? '',
    boots: () => bootIds().length,
    isHeld: () => false,
    async mend() {
      await machine.mendNetwork();
      if (!machine.isOn()) await powerOn();
    },
    holdBoot: unavailable,
    freeze: unavailable,
    pids: unavailable,
    fillState: unavailable,
    readFile: unavailable,
    log: unavailable,
    replace: unavailable,
  };
}

function kernelCommandLine(network: ClusterNetwork, { name, address }: RigMachine): string {
  const gateway = gatewayOf(network);
  return [
    'talos.platform=metal talos.dashboard.disabled=1 console=ttyS0 loglevel=6 printk.devkmsg=on net.ifnames=0',
    'selinux=0 apparmor=0 slab_nomerge mitigations=off',
    // The kubelet requires this, and Talos's own kernel has it built in.
    'oops=panic',
    // Disable page table isolation, which is very slow under emulation. Talos requires `pti=on` but checks only the
    // first value, while the kernel uses the last.
    'pti=on pti=off',
    // There is no default route, so the guest reaches only the cluster's network. The last fields are DNS and NTP.
    `ip=${address}:::255.255.255.0:${name}:eth0:off:${gateway}::${gateway}`,
  ].join(' ');
}

/** The start of a QEMU command line. A Westmere CPU is the cheapest one to emulate that has AES. */
export function qemuIn(packages: string, serial = 'stdio'): string[] {
  return [
    ...packaged(packages, 'usr/bin/qemu-system-x86_64'),
    ...['qemu', 'seabios'].flatMap((firmware) => ['-L', join(packages, 'usr/share', firmware)]),
    ...['-nodefaults', '-display', 'none', '-serial', serial, '-cpu', 'Westmere'],
    ...acceleratorArgs(readFileSync('/proc/cpuinfo', 'utf8')),
  ];
}

function qemu(parts: VmParts, { disk, commandLine, tap }: Record<'disk' | 'commandLine' | 'tap', string>): string[] {
  return [
    ...qemuIn(parts.packages),
    ...['-smp', '2', '-m', '4096'],
    ...['-uuid', '3f8a1c52-0000-4000-8000-000000000001', '-device', 'virtio-rng-pci'],
    ...['-kernel', parts.kernel, '-initrd', parts.initramfs, '-append', commandLine],
    ...['-drive', `file=${disk},if=virtio,format=raw,cache=unsafe`],
    ...['-netdev', `tap,id=net,ifname=${tap},script=no,downscript=no`, '-device', 'virtio-net-pci,netdev=net,romfile='],
  ];
}

async function applyFirstConfig(address: string, file: string): Promise<void> {
  const args = ['apply-config', '--insecure', '--nodes', address, '--file', file];
  const apply = async () => succeeded('talosctl apply-config', await run(toolPath('talosctl'), args));
  await waitFor('maintenance mode to accept the config', 600_000, apply, 2_000);
}
