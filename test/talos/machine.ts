import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { appendFile, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { toolPath } from '../tools/tools.ts';
import {
  type CgroupVersion,
  cgroupDirectories,
  cgroupMemory,
  cgroupProcesses,
  killCgroup,
  v1Hierarchies,
} from './host/cgroups.ts';
import { addressOf, attachMachine, isPlugged, namespaceOf, plugMachine } from './host/network.ts';
import { launch } from './launch.ts';
import { cgroupOf, machineDirectory } from './layout.ts';
import {
  emptyVolumes,
  fillState,
  freeState,
  type MachineRole,
  pathOnHost,
  roleOf,
  writeUserData,
} from './machine-files.ts';
import { programsOf } from './machine-programs.ts';
import type { ClusterRecord } from './record.ts';
import { asVm } from './vm/machine.ts';
import { waitFor } from './wait.ts';

export type { MachineRole } from './machine-files.ts';

/** Controls one machine of a test cluster as if with physical access: its power, network, disk and processes. */
export interface RigMachine {
  readonly name: string;
  readonly address: string;
  readonly role: MachineRole;
  /** The machine's position in the cluster, counted from 1 with the control planes first. */
  readonly number: number;
  /** Whether the machine is powered on, meaning that any of its processes runs. Talos itself may not be running. */
  isOn(): boolean;
  /** The ID of the current or last boot, as Talos and Kubernetes report it. */
  bootId(): string;
  /** How often it booted since it was made. */
  boots(): number;
  /** Anonymous memory of all that runs on it, in bytes. */
  memory(): number;
  /** Power loss: every process ends at once; what Talos wrote stays. */
  powerOff(): Promise<void>;
  /** Power on, with the volumes that were kept. */
  powerOn(): Promise<void>;
  /** Makes the next boot, after a reboot or power-on, wait until `releaseBoot` is called. */
  holdBoot(): void;
  releaseBoot(): void;
  /** Whether a boot is being held back at this moment. */
  isHeld(): boolean;
  /** Drops all traffic to and from the machine. Its own link stays up. */
  cutNetwork(): Promise<void>;
  mendNetwork(): Promise<void>;
  /**
   * Suspends every process of a program (`etcd`, `kube-apiserver`, `kubelet`, `machined`, `apid`, `trustd`), and
   * returns their number.
   */
  freeze(program: string): Promise<number>;
  /** Resumes the frozen processes of a program, or all frozen processes if none is given. */
  thaw(program?: string): number;
  /** The host PIDs of a program's processes. */
  pids(program: string): number[];
  /** Fills the STATE volume until only `leaveBytes` are free. */
  fillState(leaveBytes?: number): Promise<void>;
  freeState(): void;
  /** Reads a file as Talos sees it. While the machine is off, only /var, /system/state and /opt are readable. */
  readFile(path: string): Promise<Buffer>;
  /** Returns machined's console output from all boots. */
  console(): Promise<string>;
  /** Returns a Talos service's log for the current boot. */
  log(service: string): Promise<string>;
  /**
   * Replaces the machine, keeping its name and address: powers it off, wipes its volumes, and boots it with
   * `configFile` or the config that it was provisioned with.
   */
  replace(configFile?: string): Promise<void>;
  /** Undoes every fault: power loss, a cut network, frozen processes, a full STATE volume and a held boot. */
  mend(): Promise<void>;
}

/** Returns the controls for one machine of an existing cluster, even if another process created that cluster. */
export function openMachine(record: ClusterRecord, name: string, number: number, cgroups: CgroupVersion): RigMachine {
  const network = { cluster: record.name, index: record.index };
  const directory = machineDirectory(record.directory, name);
  const group = cgroupOf(record.name, name);
  const hold = join(directory, 'hold');
  const supervisorFile = join(directory, 'supervisor.log');
  const note = (text: string) => appendFile(supervisorFile, `${new Date().toISOString()} ${text}\n`);
  const supervisorLog = () => readFileSync(supervisorFile, 'utf8');
  const { init, ...programs } = programsOf(name, group, cgroups);

  const machine: RigMachine = {
    name,
    number,
    address: addressOf(network, number),
    role: roleOf(name),
    isOn: () => cgroupProcesses(cgroups, group).length > 0,
    bootId: () => readFileSync(join(directory, 'boot_id'), 'utf8').trim(),
    boots: () => (supervisorLog().match(/ boot [0-9a-f-]{36}$/gm) ?? []).length,
    memory: () => cgroupMemory(cgroups, group),
    async powerOff() {
      await killCgroup(cgroups, group);
      await note('power lost');
    },
    async powerOn() {
      if (machine.isOn()) throw new Error(`${name} is on already`);
      await attachMachine(network, name, number);
      launchSupervisor(record, name, cgroups);
      await waitFor(`power on ${name}`, 60_000, () => machine.isOn(), 20);
    },
    holdBoot: () => writeFileSync(hold, ''),
    releaseBoot: () => rmSync(hold, { force: true }),
    isHeld: () => machine.isOn() && supervisorLog().trimEnd().endsWith('boot held back'),
    cutNetwork: () => plugMachine(network, number, false),
    mendNetwork: () => plugMachine(network, number, true),
    ...programs,
    fillState: (leaveBytes = 0) => fillState(directory, leaveBytes),
    freeState: () => freeState(directory),
    readFile: async (path) => await readFile(pathOnHost(directory, init(), path)),
    console: () => readFile(join(directory, 'console.log'), 'utf8'),
    log: async (service) => (await machine.readFile(`/var/log/${service}.log`)).toString(),
    async replace(configFile) {
      if (machine.isOn()) await machine.powerOff();
      await emptyVolumes(record, directory, number);
      if (configFile !== undefined) await writeUserData(directory, configFile);
      await note('replaced by a machine with empty volumes');
      await machine.powerOn();
    },
    async mend() {
      machine.releaseBoot();
      machine.freeState();
      if (existsSync(namespaceOf(network, name)) && !isPlugged(network, number)) await machine.mendNetwork();
      machine.thaw();
      if (!machine.isOn()) await machine.powerOn();
    },
  };
  return record.vm === undefined ? machine : asVm(machine, record, record.vm, cgroups);
}

/** Starts the process that boots a machine. On cgroup v2 it gets a group of its own, beside that of each boot. */
export function launchSupervisor(record: ClusterRecord, name: string, cgroups: CgroupVersion): void {
  const directory = machineDirectory(record.directory, name);
  const group = cgroupOf(record.name, name);
  launch({
    group: cgroups === 2 ? `${group}/supervisor` : group,
    cgroups,
    command: ['bash', join(import.meta.dirname, 'node/supervisor.sh')],
    log: join(directory, 'supervisor.log'),
    env: {
      RIG_DIR: join(import.meta.dirname, 'node'),
      ROOTFS: record.rootfs,
      PIVOT: toolPath('rig-pivot'),
      MACHINE: name,
      MACHINE_DIR: directory,
      MACHINE_NETNS: namespaceOf({ cluster: record.name, index: record.index }, name),
      V1_HIERARCHIES: cgroups === 1 ? v1Hierarchies().join(' ') : '',
      V2_GROUP: cgroups === 2 ? cgroupDirectories(cgroups, group).join(' ') : '',
      HIDE_STATE: record.hidesState ? 'yes' : '',
    },
  });
}
