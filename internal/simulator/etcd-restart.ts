import { talosHas } from '../../pkg/machineconfig/index.ts';
import { caSetFingerprint } from '../../pkg/talos/index.ts';
import { later } from './later.ts';
import { bump, type SimMachine } from './machine.ts';
import { prints } from './material.ts';
import { startMember } from './membership.ts';
import type { Span } from './timing.ts';
import type { World } from './world.ts';

/**
 * The delay from a change of the etcd CAs until Talos stops etcd. It was not measured. Talos should take milliseconds,
 * but a long delay exposes a health check that Ichor runs too early.
 */
const UNTIL_STOP: Span = [0, 10_000];

/**
 * Whether Talos restarts etcd and kube-apiserver when the set of etcd CAs changes. 1.15.0 does, and
 * 1.15.0-beta.1 does not. The simulator treats every prerelease like that one.
 */
function restartsForEtcdCas({ version }: Pick<SimMachine, 'version'>): boolean {
  return talosHas(version, 'etcdRestartsItself') && !version.includes('-');
}

/** A fingerprint of the etcd CAs in a node's files. Undefined if its Talos version does not report one. */
export function writtenEtcdCas(machine: SimMachine): string | undefined {
  return restartsForEtcdCas(machine) ? caSetFingerprint(prints(machine.taken.etcd?.bundle ?? [])) : undefined;
}

/** A fingerprint of the CAs that etcd has loaded, or will load at its next start if it is stopped. */
export function startedEtcdCas(machine: SimMachine): string | undefined {
  const etcd = machine.plane?.etcd;
  return restartsForEtcdCas(machine) && etcd?.isRunning ? caSetFingerprint(etcd.pool) : writtenEtcdCas(machine);
}

/**
 * Restarts etcd if its CAs or its arguments have changed since its start. It does not coordinate with other members.
 */
export function restartEtcdIfStale(world: World, machine: SimMachine, onStopped: () => void): void {
  const [low, high] = UNTIL_STOP;
  later(world, machine, [low, high * world.timing.pace], () => {
    const etcd = machine.plane?.etcd;
    if (etcd === undefined || !etcd.isRunning) return;
    if (startedEtcdCas(machine) === writtenEtcdCas(machine) && etcd.startedWith === machine.others?.etcd) return;
    if (world.etcd.memberOf(machine)?.learner) {
      restartEtcdIfStale(world, machine, onStopped);
      return;
    }
    world.etcd.forfeit(machine);
    etcd.isRunning = false;
    etcd.readyAt = Number.POSITIVE_INFINITY;
    bump(machine, 'EtcdServiceSpec');
    world.trace(`${machine.name} etcd stopped for its new CAs`);
    world.etcd.update();
    later(world, machine, world.timing.etcdStart, () => startMember(world, machine, () => undefined));
    onStopped();
  });
}
