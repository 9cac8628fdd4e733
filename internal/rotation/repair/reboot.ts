import { DEFAULT_SETTINGS, isKnown, type KnownMachine } from '../context.ts';
import { BEFORE_CHANGE, BEFORE_REBOOT } from '../gates/index.ts';
import { nothingStaged } from '../gates/nothing-staged.ts';
import { needingReboot } from './drift.ts';
import { isQuietSince, waitForGates } from './gates.ts';
import type { Reboot, RepairDecision, RepairInput } from './model.ts';

/** Whether a node's etcd and kube-apiserver both work. */
export function isServing({ talos, apiServer }: KnownMachine): boolean {
  const { etcd, etcdService } = talos.value;
  const hasLeader = etcd?.known === true && etcd.value.leaderId !== undefined;
  return hasLeader && etcdService?.healthy === true && apiServer?.known === true && apiServer.value.ready;
}

/** Picks the next control plane to reboot. One that is down goes first, because the others cannot be spared. */
export function startReboot(input: RepairInput): RepairDecision | undefined {
  const { record, observation } = input;
  // A node whose config still has the CA would load it again.
  const due = needingReboot(input).filter(({ talos }) => talos.value.standing.etcd.stage !== 'Foreign');
  const machine = due.find((each) => !isServing(each)) ?? due[0];
  if (machine === undefined || input.skipReboots) return undefined;
  const reboot = { node: machine.name, bootId: machine.talos.value.bootId, since: observation.now };
  const message = `${machine.name}: etcd must restart to reload its CAs`;
  return waitUntilSpare(input, machine) ?? { kind: 'act', message, record: { ...record, reboot } };
}

/** Cordons, drains, reboots and uncordons the control plane in the record. Nothing else happens meanwhile. */
export function continueReboot(input: RepairInput): RepairDecision | undefined {
  const { record, observation } = input;
  const { reboot } = record;
  if (reboot === undefined) return undefined;
  const { node } = reboot;
  const machine = observation.machines.find(({ name }) => name === node);
  const finished = (message: string): RepairDecision => ({
    kind: 'act',
    message,
    record: { ...record, reboot: undefined },
  });
  if (machine === undefined && observation.machinesIncomplete === undefined)
    return finished(`${node} has left the cluster`);
  if (machine === undefined || !isKnown(machine)) return { kind: 'wait', message: `${node} is unreachable` };
  const isCancelled = input.skipReboots && reboot.sentAt === undefined;
  if (machine.talos.value.bootId === reboot.bootId && !isCancelled) return beforeReboot(input, machine, reboot);
  const unhealthy = waitForGates(input, BEFORE_CHANGE, { leftBehind: downUntilReboot(input) });
  if (unhealthy !== undefined) return unhealthy;
  if (!machine.node.known || machine.node.value?.cordonedByUs !== true) return finished(`${node} is back in service`);
  return { kind: 'act', message: `uncordoning ${node}`, effect: { kind: 'uncordon', machine: node } };
}

function beforeReboot(input: RepairInput, machine: KnownMachine, reboot: Reboot): RepairDecision {
  const { name } = machine;
  if (reboot.sentAt !== undefined && !isQuietSince(input, reboot.sentAt, DEFAULT_SETTINGS.rebootRetryMs)) {
    return { kind: 'wait', message: `${name} is shutting down` };
  }
  return (
    waitUntilSpare(input, machine) ??
    evictPods(input, machine) ?? {
      kind: 'act',
      message: `rebooting ${name}`,
      effect: { kind: 'reboot', machine: name },
      record: { ...input.record, reboot: { ...reboot, sentAt: input.observation.now } },
    }
  );
}

function evictPods({ observation }: RepairInput, { name, node }: KnownMachine): RepairDecision | undefined {
  const found = node.known ? node.value : undefined;
  if (found?.cordoned === false)
    return { kind: 'act', message: `cordoning ${name}`, effect: { kind: 'cordon', machine: name } };
  // Pods never leave a node that is not Ready, and on a single node they have nowhere to go.
  if (found?.ready !== true || observation.machines.length === 1) return undefined;
  const { draining } = observation.kubernetes;
  if (draining?.known !== true) return { kind: 'wait', message: `cannot list the pods on ${name}` };
  if (draining.value.length === 0) return undefined;
  const held = draining.value.find(({ heldBy }) => heldBy !== undefined);
  const message = `draining ${name}${held === undefined ? '' : `: ${held.pod} is blocked by ${held.heldBy}`}`;
  return { kind: 'act', message, effect: { kind: 'drain', machine: name } };
}

/** A member of the quorum is rebooted only if every other one is healthy. One that is cut off from it costs nothing. */
function waitUntilSpare(input: RepairInput, machine: KnownMachine): RepairDecision | undefined {
  const down = downUntilReboot(input);
  const leftBehind = down.has(machine.name) ? down : new Set([machine.name]);
  return waitForGates(input, [...BEFORE_REBOOT, nothingStaged], { leftBehind, rebooted: machine.name });
}

/** The control planes that await a reboot and do not work until then, provided that they are a minority. */
function downUntilReboot(input: RepairInput): ReadonlySet<string> {
  const down = needingReboot(input).filter((machine) => !isServing(machine));
  const planes = input.observation.machines.filter(({ role }) => role === 'controlplane');
  return new Set(down.length * 2 < planes.length ? down.map(({ name }) => name) : []);
}
