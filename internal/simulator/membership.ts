import { lastToExpire } from './expiry.ts';
import { later } from './later.ts';
import type { SimMachine } from './machine.ts';
import { prints } from './material.ts';
import type { Span } from './timing.ts';
import type { World } from './world.ts';

/** How a control plane joins and leaves etcd: at boot, at a reset, and through an operator's commands. */

/** Talos retries joining etcd after three to four seconds (`buildInitialCluster`). */
const ASK_AGAIN: Span = [3_000, 4_000];
/** How long a new etcd learner takes to catch up with a small database. */
const CATCH_UP: Span = [1_000, 3_000];
/** How often an operator, or a reset, retries a request that etcd refused. */
const INSIST_MS = 5_000;

/**
 * Starts etcd on a booted control plane, as the member in its data directory. If that is empty, it joins as a learner
 * once the cluster admits it. `onVoting` is called when it is a voter, because Talos starts the static pods only when
 * etcd is healthy, and a learner serves no reads.
 */
export function startMember(world: World, machine: SimMachine, onVoting: () => void): void {
  const isStopped = machine.stoppedByConfig === 'etcd';
  if (isStopped || (world.etcd.memberOf(machine) === undefined && !world.etcd.admit(machine))) {
    later(world, machine, ASK_AGAIN, () => startMember(world, machine, onVoting));
    return;
  }
  const { plane } = machine;
  if (plane === undefined) return;
  plane.etcd.instance += 1;
  plane.etcd.startedAt = world.clock.now();
  plane.etcd.isRunning = true;
  plane.etcd.pool = prints(machine.taken.etcd?.bundle ?? []);
  plane.etcd.lastToExpire = lastToExpire(machine.taken.etcd?.bundle ?? []);
  plane.etcd.startedWith = machine.others?.etcd;
  plane.etcd.readyAt = world.clock.monotonic();
  world.trace(`${machine.name} etcd started`);
  world.etcd.update();
  vote(world, machine, onVoting);
}

function vote(world: World, machine: SimMachine, onVoting: () => void): void {
  const member = world.etcd.memberOf(machine);
  if (member?.learner !== true) {
    onVoting();
    return;
  }
  later(world, machine, CATCH_UP, () => {
    if (world.etcd.promote(machine)) world.trace(`${machine.name} votes in etcd`);
    vote(world, machine, onVoting);
  });
}

/** Retries until etcd accepts the request, as `talosctl reset` and operators do, then calls `onDone`. */
function insist(world: World, machine: SimMachine, attempt: () => boolean, onDone: () => void): void {
  // Stop retrying if the node has been replaced.
  if (world.find(machine.name) !== machine) return;
  if (attempt()) onDone();
  else world.clock.schedule(INSIST_MS, () => insist(world, machine, attempt, onDone));
}

/**
 * Removes a running node from etcd gracefully (`EtcdLeaveCluster`). It gives up leadership, its member is removed, and
 * its data directory is emptied.
 */
export function leaveEtcd(world: World, machine: SimMachine, onDone: () => void): void {
  const attempt = (): boolean => {
    const { plane } = machine;
    // The node is unavailable or busy with another sequence, so retry the reset later.
    if (plane === undefined || !machine.isUp || machine.isRebooting || machine.isCutOff) return false;
    const member = world.etcd.memberOf(machine);
    if (member !== undefined) {
      world.etcd.forfeit(machine);
      if (!world.etcd.remove(member.id)) return false;
    }
    plane.memberId = undefined;
    return true;
  };
  insist(world, machine, attempt, onDone);
}

/**
 * Wipes a node's etcd data but leaves its member in the list. Returns a function that removes the member, as `talosctl
 * etcd remove-member` does, retrying until etcd accepts.
 */
export function loseMember(world: World, machine: SimMachine): (onRemoved: () => void) => void {
  const member = world.etcd.memberOf(machine);
  if (machine.plane !== undefined) machine.plane.memberId = undefined;
  return (onRemoved) => insist(world, machine, () => member === undefined || world.etcd.remove(member.id), onRemoved);
}
