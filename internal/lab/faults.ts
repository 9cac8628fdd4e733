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

/** A fault of the world by its name. */
export interface LabFault {
  readonly name: FaultName;
  readonly summary: string;
  /** Which machines can have it; `cluster` for a fault of the whole. */
  readonly concerns: 'machine' | 'controlplane' | 'cluster';
  start(world: World, machine: SimMachine): void;
  /** Ends it; absent where it is over at once. */
  end?(world: World, machine: SimMachine): void;
  /** Whether the machine still has it; asked of every fault that has an end, because others may end it as well. */
  isInForce?(world: World, machine: SimMachine): boolean;
  /** It is of something that runs: there has to be some, and the next boot starts it anew. */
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

/** What a budget asked for before it was filled. */
const budgetsBefore = new WeakMap<SimDeployment, number | undefined>();

function fillBudgets({ kubernetes }: World): void {
  for (const each of kubernetes.workloads.deployments) {
    budgetsBefore.set(each, each.minAvailable);
    each.minAvailable = each.replicas;
  }
}

/** A budget that somebody has changed since stays as it is. */
function restoreBudgets({ kubernetes }: World): void {
  for (const each of kubernetes.workloads.deployments.filter(isFull)) each.minAvailable = budgetsBefore.get(each);
}

function isFull({ minAvailable, replicas }: SimDeployment): boolean {
  return minAvailable === replicas;
}

function setFrozen({ plane }: SimMachine, isFrozen: boolean): void {
  if (plane !== undefined) plane.apiServer.isFrozen = isFrozen;
}

/** A fault in force, and in which boot of its machine. */
interface Entry extends FaultInForce {
  readonly boot: number | undefined;
}

/** A fault in force. */
export interface FaultInForce {
  readonly fault: string;
  /** Absent for a fault of the whole cluster. */
  readonly machine: string | undefined;
  /** RFC 3339. */
  readonly since: string;
}

/** The fault of that name. Errors: `usage`, with all names. */
export function faultNamed(name: string): LabFault {
  const found = LAB_FAULTS.find((fault) => fault.name === name);
  if (found !== undefined) return found;
  throw new LabError(
    'usage',
    `unknown fault "${name}"; valid faults: ${LAB_FAULTS.map((fault) => fault.name).join(', ')}`,
  );
}

/** What is broken in one lab. */
export interface Faults {
  /** What is broken now: what a boot or somebody else has mended is not. */
  readonly inForce: readonly FaultInForce[];
  /** Errors: `usage` where the machine cannot have it; `refused` where it has it already, or where nothing of it runs. */
  start(fault: string, machine: string | undefined): void;
  /** Ends what matches; everything where nothing is named. Returns what was ended. Errors: `usage` for unknown names. */
  end(fault: string | undefined, machine: string | undefined): readonly FaultInForce[];
}

/** Nothing is broken yet. */
export function createFaults(world: World): Faults {
  let entries: readonly Entry[] = [];
  /** Who a fault is handed: one of the whole any machine, which it does not look at. */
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

/** The machine of that name. Errors: `usage`, with all names. */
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
