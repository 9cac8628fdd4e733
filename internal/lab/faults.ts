import {
  editConfiguration,
  isEdited,
  powerOff,
  powerOn,
  restartKubelet,
  type SimDeployment,
  type SimMachine,
  setCutOff,
  startEtcd,
  stopEtcd,
  type World,
} from '../simulator/index.ts';
import type { FaultName } from './fault-names.ts';
import { LabError } from './lab-error.ts';

/** A named fault that can be injected into a lab. */
export interface LabFault {
  readonly name: FaultName;
  readonly summary: string;
  /** The kind of node that the fault applies to, or `cluster` if it affects the whole cluster. */
  readonly concerns: 'machine' | 'controlplane' | 'cluster';
  start(world: World, machine: SimMachine): void;
  /** Ends the fault. Absent for a one-time fault. */
  end?(world: World, machine: SimMachine): void;
  /**
   * Whether the fault is still active. Required if `end` is defined, because a reboot or a client may end a fault too.
   */
  isInForce?(world: World, machine: SimMachine): boolean;
  /** The fault affects a running process, so the node must be up, and a reboot ends the fault. */
  readonly isOfProcess?: true;
}

/** Every fault that a lab knows, in the order in which they are listed. */
export const LAB_FAULTS: readonly LabFault[] = [
  {
    name: 'power-loss',
    summary: 'the node loses power and stays off',
    concerns: 'machine',
    start: (world, machine) => powerOff(world, machine, undefined),
    end: (world, machine) => powerOn(world, machine),
    isInForce: (_world, { isUp }) => !isUp,
  },
  {
    name: 'cut-off',
    summary: 'the node keeps running but is unreachable',
    concerns: 'machine',
    start: (world, machine) => setCutOff(world, machine, true),
    end: (world, machine) => setCutOff(world, machine, false),
    isInForce: (_world, { isCutOff }) => isCutOff,
  },
  {
    name: 'etcd-stop',
    summary: 'etcd crashes and stays down',
    concerns: 'controlplane',
    isOfProcess: true,
    start: stopEtcd,
    end: startEtcd,
    isInForce: (_world, { plane }) => plane?.etcd.isRunning === false,
  },
  {
    name: 'frozen-apiserver',
    summary: 'kube-apiserver accepts connections but never responds',
    concerns: 'controlplane',
    isOfProcess: true,
    start: (_world, machine) => setFrozen(machine, true),
    end: (_world, machine) => setFrozen(machine, false),
    isInForce: (_world, { plane }) => plane?.apiServer.isFrozen === true,
  },
  {
    name: 'kubelet-stop',
    summary: 'the kubelet stops: the Node becomes NotReady after 40 s',
    concerns: 'machine',
    isOfProcess: true,
    start(_world, { kubelet }) {
      kubelet.isRunning = false;
      kubelet.readyAt = Number.POSITIVE_INFINITY;
    },
    end: restartKubelet,
    isInForce: (_world, { kubelet }) => !kubelet.isRunning,
  },
  {
    name: 'foreign-edit',
    summary: 'another client edits the machine config (adds a comment)',
    concerns: 'machine',
    start: (world, machine) => !isEdited(machine) && editConfiguration(world, machine),
    end: editConfiguration,
    isInForce: (_world, machine) => isEdited(machine),
  },
  {
    name: 'alarm',
    summary: 'etcd raises the alarm NOSPACE',
    concerns: 'cluster',
    start(world) {
      world.etcd.alarms = ['NOSPACE'];
    },
    end(world) {
      world.etcd.alarms = [];
    },
    isInForce: (world) => world.etcd.alarms.length > 0,
  },
  {
    name: 'full-budget',
    summary: 'disruption budgets allow no eviction, so drains never finish',
    concerns: 'cluster',
    start: fillBudgets,
    end: restoreBudgets,
    isInForce: (world) => world.kubernetes.workloads.deployments.some(isFull),
  },
  {
    name: 'cut-etcd',
    summary: 'all etcd connections drop once, forcing new TLS handshakes',
    concerns: 'cluster',
    start: (world) => world.etcd.cut(),
  },
  {
    name: 'move-leader',
    summary: 'etcd changes its leader once',
    concerns: 'cluster',
    start(world) {
      const leader = world.find(world.etcd.leader ?? '');
      if (leader !== undefined) world.etcd.forfeit(leader);
    },
  },
];

/** The `minAvailable` of each disruption budget before the `full-budget` fault. */
const budgetsBefore = new WeakMap<SimDeployment, number | undefined>();

function fillBudgets({ kubernetes }: World): void {
  for (const each of kubernetes.workloads.deployments) {
    budgetsBefore.set(each, each.minAvailable);
    each.minAvailable = each.replicas;
  }
}

/** Restores the budgets, except those that were edited since the fault began. */
function restoreBudgets({ kubernetes }: World): void {
  for (const each of kubernetes.workloads.deployments.filter(isFull)) each.minAvailable = budgetsBefore.get(each);
}

function isFull({ minAvailable, replicas }: SimDeployment): boolean {
  return minAvailable === replicas;
}

function setFrozen({ plane }: SimMachine, isFrozen: boolean): void {
  if (plane !== undefined) plane.apiServer.isFrozen = isFrozen;
}

/** An active fault, with the boot number that its node had when the fault was injected. */
interface Entry extends FaultInForce {
  readonly boot: number | undefined;
}

/** An active fault. */
export interface FaultInForce {
  readonly fault: string;
  /** The name of the affected node. Undefined if the fault affects the whole cluster. */
  readonly machine: string | undefined;
  /** When the fault was injected, in RFC 3339 format. */
  readonly since: string;
}

/** Finds a fault by name. Errors: `usage`, listing the valid names. */
export function faultNamed(name: string): LabFault {
  const found = LAB_FAULTS.find((fault) => fault.name === name);
  if (found !== undefined) return found;
  throw new LabError(
    'usage',
    `unknown fault "${name}"; valid faults: ${LAB_FAULTS.map((fault) => fault.name).join(', ')}`,
  );
}

/** The active faults of one lab. */
export interface Faults {
  /** The active faults, excluding those that a reboot or another client has ended. */
  readonly inForce: readonly FaultInForce[];
  /**
   * Injects a fault. Errors: `usage` if it does not apply to the node; `refused` if it is already active, or if it
   * affects a process and the node is down.
   */
  start(fault: string, machine: string | undefined): void;
  /** Ends and returns the matching faults, or all of them if nothing is named. Errors: `usage` for unknown names. */
  end(fault: string | undefined, machine: string | undefined): readonly FaultInForce[];
}

/** Creates the fault tracker of a lab, with no active faults. */
export function createFaults(world: World): Faults {
  let entries: readonly Entry[] = [];
  /** The node to pass to a fault. A cluster-wide fault ignores it, so any node will do. */
  const subjectOf = (machine: string | undefined): SimMachine | undefined =>
    machine === undefined ? world.machines()[0] : world.find(machine);
  function isStillThere({ fault: name, machine, boot }: Entry): boolean {
    const fault = faultNamed(name);
    const subject = subjectOf(machine);
    if (subject === undefined || (fault.isOfProcess === true && subject.boot !== boot)) return false;
    return fault.isInForce?.(world, subject) === true;
  }
  function current(): readonly Entry[] {
    entries = entries.filter(isStillThere);
    return entries;
  }
  return {
    get inForce() {
      return current().map(({ boot: _boot, ...fault }) => fault);
    },
    start(name, machineName) {
      const fault = faultNamed(name);
      const machine = concerned(world, fault, machineName);
      if (current().some((each) => each.fault === name && each.machine === machine?.name)) {
        throw new LabError('refused', `${name} is already active${machine === undefined ? '' : ` on ${machine.name}`}`);
      }
      const subject = machine ?? subjectOf(undefined);
      if (subject === undefined) throw new LabError('refused', 'the lab has no machine');
      if (fault.isOfProcess === true && !subject.isUp)
        throw new LabError('refused', `${subject.name} is down, so ${name} would have no effect`);
      fault.start(world, subject);
      if (fault.end === undefined) return;
      const since = new Date(world.clock.now()).toISOString();
      entries = [...entries, { fault: name, machine: machine?.name, since, boot: machine?.boot }];
    },
    end(name, machineName) {
      if (name !== undefined) faultNamed(name);
      if (machineName !== undefined) machineNamed(world, machineName);
      const ended = current().filter(
        (each) =>
          (name === undefined || each.fault === name) && (machineName === undefined || each.machine === machineName),
      );
      for (const each of ended) {
        const subject = subjectOf(each.machine);
        if (subject !== undefined) faultNamed(each.fault).end?.(world, subject);
      }
      entries = entries.filter((each) => !ended.includes(each));
      return ended.map(({ boot: _boot, ...fault }) => fault);
    },
  };
}

function concerned(
  world: World,
  { name, concerns }: LabFault,
  machineName: string | undefined,
): SimMachine | undefined {
  if (concerns === 'cluster') {
    if (machineName === undefined) return undefined;
    throw new LabError('usage', `${name} affects the whole cluster; omit the node`);
  }
  const machine = machineNamed(world, machineName);
  if (concerns === 'machine' || machine.role === concerns) return machine;
  throw new LabError('usage', `${name} applies only to control planes; ${machine.name} is a worker`);
}

/** Finds a node by name. Errors: `usage`, listing the valid names. */
export function machineNamed(world: World, name: string | undefined): SimMachine {
  const machine = world.find(name ?? '');
  if (machine !== undefined) return machine;
  const names = world.machines().map((each) => each.name);
  throw new LabError(
    'usage',
    name === undefined
      ? `specify a node: ${names.join(', ')}`
      : `unknown node ${name}; valid nodes: ${names.join(', ')}`,
  );
}
