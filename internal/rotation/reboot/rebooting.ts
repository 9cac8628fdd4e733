import { isBehind } from '../ca/behind.ts';
import {
  type Context,
  elapsedSince,
  firstOf,
  isKnown,
  type KnownMachine,
  settledSince,
  timestamp,
} from '../context.ts';
import { act, type Blocker, blockedBy, type Decision, type StatusPatch, updateStatus, waitFor } from '../decision.ts';
import { withoutAttempts } from '../drain/attempts.ts';
import { drainsNodes } from '../drain/policy.ts';
import { NOT_DRAINING, release } from '../drain/release.ts';
import { whyUnknown } from '../gates/every-machine-known.ts';
import { AFTER_REBOOT, BEFORE_REBOOT } from '../gates/index.ts';
import { hold, passesByItself } from '../hold.ts';
import { kubeletRestartAfterBoot } from '../kubelet-restart.ts';
import { noteVanished } from '../membership/vanished.ts';
import type { MachineObservation } from '../observation.ts';
import { isServing } from '../restart.ts';
import { withoutCutOff } from '../track.ts';
import { awaitedText } from '../wait-wording.ts';
import { clockText } from '../wall-time.ts';
import { rebootEffect } from './roll.ts';

const MARKER_GONE: StatusPatch = {
  ...NOT_DRAINING,
  etcdRebooting: undefined,
  etcdRebootBootID: undefined,
  etcdRebootSince: undefined,
  guestStopSeconds: undefined,
};

/**
 * Follows the reboot that the status records, until there is a new boot ID and the gates pass. No other node
 * changes meanwhile.
 */
export function rebooting(context: Context): Decision | undefined {
  const name = context.status.etcdRebooting;
  if (name === undefined) return undefined;
  const machine = context.observation.machines.find((each) => each.name === name);
  if (machine === undefined && context.observation.machinesIncomplete === undefined) {
    const message = `${name} was rebooting, and has been excluded or has left the cluster`;
    return updateStatus('RebootingEtcd', message, {
      ...MARKER_GONE,
      evacuation: undefined,
      ...noteVanished(context, name),
    });
  }
  const successor = context.observation.strayNodes?.find((each) => each.name === name)?.successor;
  if (successor !== undefined) {
    const message = `${successor.name} now has the address of ${name} (${successor.address}); if that is its new name, run kubectl delete node ${name}`;
    return blockedBy({ reason: 'MachineListIncomplete', message, subject: { node: name } });
  }
  if (machine === undefined || !isKnown(machine)) return away(context, name, machine && whyAway(machine));
  return machine.talos.value.bootId === context.status.etcdRebootBootID
    ? sameBoot(context, machine)
    : back(context, machine);
}

/**
 * Why a rebooting node cannot be read. A clock error counts as still booting, because a node without a clock battery
 * serves a wrongly dated certificate until NTP answers.
 */
function whyAway(machine: MachineObservation): Blocker | undefined {
  const why = whyUnknown(machine);
  return why && !machine.talos.known && machine.talos.blamesClock ? { ...why, reason: 'MachineUnknown' } : why;
}

/**
 * Whether the reboot has passed its deadline, counted from the first request. Earlier releases did not store
 * `etcdRebootSince`, so for them it counts from the last request.
 */
function isOverdue(context: Context): boolean {
  const { etcdRebootSince, etcdRestartedAt } = context.status;
  return elapsedSince(context, etcdRebootSince ?? etcdRestartedAt) > deadlineMs(context);
}

function deadlineMs({ settings, status }: Context): number {
  return settings.rebootDeadlineMs + (status.guestStopSeconds ?? 0) * 1_000;
}

/** When to request the reboot again. A shutdown begins by stopping the kubelet, and then waits for the guests. */
function retryMs({ settings, status }: Context, { talos }: KnownMachine): number {
  return settings.rebootRetryMs + (talos.value.kubelet.running ? 0 : (status.guestStopSeconds ?? 0) * 1_000);
}

function away(context: Context, name: string, why: Blocker | undefined): Decision {
  // A node that answers with an unknown certificate, or in maintenance mode, has finished booting.
  if (why !== undefined && why.reason !== 'MachineUnknown') return hold(context, why);
  const message = `${name} is rebooting: ${why?.message ?? 'it is not in the node list'}`;
  const minutes = Math.round(deadlineMs(context) / 60_000);
  return isOverdue(context)
    ? blockedBy({ reason: 'RebootOverdue', message: `${message}; expected it back within ${minutes} minutes` })
    : waitFor({ reason: 'RebootingEtcd', message, ...(why?.machines && { machines: why.machines }) });
}

/**
 * Whether the reboot was requested a second time. Only then can it be overdue, because Ichor may have been killed
 * between recording the first request and sending it.
 */
function wasAskedAgain({ status }: Context): boolean {
  return status.etcdRebootSince === undefined || status.etcdRestartedAt !== status.etcdRebootSince;
}

/** The request may never have left a process that was killed, so the wait says when it is sent again. */
function shutdownText(context: Context, machine: KnownMachine): string {
  const { status, observation } = context;
  const waiting = `waiting for ${machine.name} to shut down`;
  const askedAt = Date.parse(status.etcdRestartedAt ?? '');
  const dueAt = askedAt + retryMs(context, machine);
  const blocksFirst = wasAskedAgain(context) && isOverdue({ ...context, observation: { ...observation, now: dueAt } });
  if (Number.isNaN(dueAt) || blocksFirst || observation.operation.spec.paused) return waiting;
  return `${waiting}; Ichor will request the reboot again after ${clockText(dueAt)}`;
}

/** Handles a node whose boot ID has not changed: waits, then repeats the reboot request if the same gates pass. */
function sameBoot(context: Context, machine: KnownMachine): Decision {
  const message = `${machine.name} still reports boot ${context.status.etcdRebootBootID}`;
  if (isOverdue(context) && wasAskedAgain(context)) {
    return blockedBy({ reason: 'RebootOverdue', message: `${message}; expected another one` });
  }
  if (settledSince(context, context.status.etcdRestartedAt) < retryMs(context, machine)) {
    return waitFor({ reason: 'RebootingEtcd', message, awaits: shutdownText(context, machine) });
  }
  if (context.observation.operation.spec.paused) {
    return waitFor({ reason: 'PausedByUser', message: `paused; ${message}` }, 5_000);
  }
  const asked: Context = { ...context, rebooted: machine.name };
  const blocker = firstOf(BEFORE_REBOOT, asked);
  if (blocker !== undefined) {
    const found = `${message}; ${blocker.message}`;
    const isForOthersAlone = firstOf(BEFORE_REBOOT, withoutCutOff(asked)) === undefined;
    if (!isForOthersAlone) return hold(context, { ...blocker, message: found });
    // Another node needs its config first, and no config is applied while a reboot is recorded.
    const first = `${found}; applying the config to that node before retrying the reboot`;
    return updateStatus('RebootingEtcd', first, { ...MARKER_GONE, etcdDraining: context.status.etcdDraining });
  }
  const isUncordoned = machine.node.known && machine.node.value?.cordoned === false;
  if (isUncordoned && drainsNodes(context.observation)) {
    const again = `${message}, and is no longer cordoned; draining it again before retrying the reboot`;
    return updateStatus('RebootingEtcd', again, { ...MARKER_GONE, etcdDraining: machine.name });
  }
  const mark = { etcdRestartedAt: timestamp(context) };
  return act(rebootEffect(context, machine), 'RebootingEtcd', `${message}; requesting the reboot again`, { mark });
}

/** Adds the rebooted node to the nodes that a wait watches, because it may go down again. */
function withRebooted({ name }: KnownMachine, blocker: Blocker): Blocker {
  const { machines } = blocker;
  return machines === undefined || machines.includes(name) ? blocker : { ...blocker, machines: [name, ...machines] };
}

/** Whether the fault may be part of the reboot: it names the node, or the node is not healthy yet. */
function isPartOfReboot(machine: KnownMachine, blocker: Blocker): boolean {
  const { name, role, node, talos } = machine;
  const isReady = node.known && node.value?.ready === true && node.value.bootId === talos.value.bootId;
  return !isReady || (role === 'controlplane' && !isServing(machine)) || blocker.machines?.includes(name) === true;
}

function back(context: Context, machine: KnownMachine): Decision {
  const released = { ...MARKER_GONE, ...withoutAttempts(context.observation.operation, machine.name) };
  if (isBehind(context, machine)) {
    const message = `${machine.name} came back with the configuration of an earlier stage; reapplying the config and rebooting it again`;
    return release(context, machine, 'RebootingEtcd', message, released);
  }
  const restart = kubeletRestartAfterBoot(context, machine);
  if (restart !== undefined) return restart;
  // The gates skip nodes that need their next config to become healthy, because they get it only after this step.
  const blocker = firstOf(AFTER_REBOOT, withoutCutOff(context));
  if (blocker !== undefined) {
    const message = `${machine.name} is back; ${blocker.message}`;
    const awaits = awaitedText(blocker, context.observation);
    const wait = waitFor(withRebooted(machine, { ...blocker, reason: 'RebootingEtcd', message, awaits }));
    if (passesByItself(blocker) && isPartOfReboot(machine, blocker))
      return isOverdue(context) ? blockedBy({ ...blocker, message }) : wait;
    const held = hold(context, { ...blocker, message });
    return held.kind === 'wait' ? { ...held, ...wait } : held;
  }
  const after = {
    ...released,
    // A slow boot must not use up the time that the other control plane pods get to become Ready.
    etcdRebootEndedAt: timestamp(context),
    ...(machine.role === 'controlplane' && {
      etcdRestarted: [...context.status.etcdRestarted.filter((each) => each !== machine.name), machine.name],
    }),
  };
  return release(context, machine, 'RebootingEtcd', `${machine.name} has rebooted and etcd is healthy`, after);
}
