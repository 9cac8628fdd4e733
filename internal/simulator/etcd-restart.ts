import { talosHas } from '../../pkg/machineconfig/index.ts';
import { caSetFingerprint } from '../../pkg/talos/index.ts';
import { later } from './later.ts';
import { bump, type SimMachine } from './machine.ts';
import { prints } from './material.ts';
import { startMember } from './membership.ts';
import type { Span } from './timing.ts';
import type { World } from './world.ts';

/** Not measured. Talos should take milliseconds, but a long delay exposes a health check that comes too early. */
const UNTIL_STOP: Span = [0, 10_000];

/**
 * Whether Talos restarts etcd and kube-apiserver when the set of etcd CAs changes. It is not known which release will.
 * Here the prereleases of 1.15 do not, like beta.1, and its releases do.
 */
function restartsForEtcdCas({ version }: Pick<SimMachine, 'version'>): boolean {
  return talosHas(version, 'etcdRestartsItself') && !version.includes('-');
}

/** The set of etcd CAs in a node's files, if its Talos reports that. */
export function writtenEtcdCas(machine: SimMachine): string | undefined {
  return restartsForEtcdCas(machine) ? caSetFingerprint(prints(machine.taken.etcd?.bundle ?? [])) : undefined;
}

/** The set that etcd runs with, or will start with. */
export function startedEtcdCas(machine: SimMachine): string | undefined {
  const etcd = machine.plane?.etcd;
  return restartsForEtcdCas(machine) && etcd?.isRunning ? caSetFingerprint(etcd.pool) : writtenEtcdCas(machine);
}

/**
 * Restarts etcd if the CAs that it loaded differ from those in its files. It does not coordinate with other members.
 */
export function restartEtcdIfStale(world: World, machine: SimMachine): void {
  const [low, high] = UNTIL_STOP;
  later(world, machine, [low, high * world.timing.pace], () => {
    const etcd = machine.plane?.etcd;
    if (etcd === undefined || startedEtcdCas(machine) === writtenEtcdCas(machine)) return;
    if (world.etcd.memberOf(machine)?.learner) {
      restartEtcdIfStale(world, machine);
      return;
    }
    world.etcd.forfeit(machine);
    etcd.isRunning = false;
    etcd.readyAt = Number.POSITIVE_INFINITY;
    bump(machine, 'EtcdServiceSpec');
    world.trace(`${machine.name} etcd stopped for its new CAs`);
    world.etcd.update();
    later(world, machine, world.timing.etcdStart, () => startMember(world, machine, () => undefined));
  });
}
