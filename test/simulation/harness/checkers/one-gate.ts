import type { SimMachine } from '../../../../internal/simulator/machine.ts';
import { isApiServerReady } from '../../../../internal/simulator/transitions.ts';
import type { Checker, Moment } from '../run.ts';
import { registered, required } from './material.ts';
import { watchReboots } from './reboots.ts';

/** S11: one machine reboots at a time, and only behind the marker that names it and the boot it leaves. */
export function oneGate(): Checker {
  /** Machines that reboot because we asked for it. */
  const rebooting = new Set<string>();
  /** When the node that the marker names was last ready for its reboot. Its API server is stopped in between. */
  let prepared: { readonly name: string; readonly at: number } | undefined;
  const reboots = watchReboots({
    asked: (moment, { machine, seenAt }) =>
      prepared?.name === machine && prepared.at >= seenAt ? undefined : unprepared(moment, machine),
    begun(moment, { machine: name }) {
      rebooting.add(name);
      const machine = moment.world.find(name);
      return machine === undefined ? undefined : unmarked(moment, machine, rebooting);
    },
  });
  return {
    property: 'S11 one gate',
    check(moment) {
      for (const name of rebooting) {
        const machine = moment.world.find(name);
        if (machine?.isRebooting !== true || moment.world.lost.has(machine)) rebooting.delete(name);
      }
      const { etcdRebooting: name, etcdRebootBootID } = moment.operation?.status.caRotation ?? {};
      const isDue = name !== undefined && moment.world.find(name)?.bootId === etcdRebootBootID;
      if (isDue && unprepared(moment, name) === undefined) prepared = { name, at: moment.world.clock.monotonic() };
      return reboots.look(moment);
    },
  };
}

function unmarked({ operation }: Moment, machine: SimMachine, rebooting: ReadonlySet<string>): string | undefined {
  const marker = operation?.status.caRotation;
  if (marker?.etcdRebooting !== machine.name) {
    return `${machine.name} reboots for us while the marker names ${marker?.etcdRebooting ?? 'nobody'}`;
  }
  if (marker.etcdRebootBootID !== machine.bootId)
    return `${machine.name} reboots out of another boot than the marker says`;
  const others = [...rebooting].filter((name) => name !== machine.name);
  return others.length > 0 ? `${machine.name} reboots while ${others.join(', ')} is away` : undefined;
}

/** What is asked before a reboot, seen from outside: pods are gone, the configuration is kept, everybody else is well. */
function unprepared(moment: Moment, name: string): string | undefined {
  const { world } = moment;
  const machine = world.find(name);
  if (machine === undefined) return undefined;
  const why = (what: string): string => `${name} is to reboot ${what}`;
  const undrained = whyUndrained(moment, machine);
  if (undrained !== undefined) return why(undrained);
  if (machine.persistent !== machine.config) return why('and keeps another configuration than it runs');
  if (world.etcd.alarms.length > 0) return why(`while etcd raises ${world.etcd.alarms.join()}`);
  if (world.etcd.members.some((member) => member.learner)) return why('while etcd has a learner');
  const others = required(moment).filter((each) => each !== machine);
  const away = others.find((each) => !each.isUp || each.isCutOff);
  if (away !== undefined) return why(`while ${away.name} is away`);
  const unready = others.find((each) => each.plane !== undefined && !isApiServerReady(world, each));
  if (unready !== undefined) return why(`while the API server of ${unready.name} is not ready`);
  const stale = others.find((each) => each.node !== undefined && each.node.bootId !== each.bootId);
  if (stale !== undefined) return why(`while the Node of ${stale.name} tells of the boot before`);
  const lost = others.find((each) => each.node?.ready === 'Unknown');
  return lost === undefined ? undefined : why(`while the Node of ${lost.name} is lost`);
}

/** A node must be drained unless the spec says `Never`, or `Auto` on a single node. */
function whyUndrained(
  { world, operation }: Pick<Moment, 'world' | 'operation'>,
  { name, node }: SimMachine,
): string | undefined {
  const drain = operation?.spec.drain;
  if (drain === 'Never' || (drain === 'Auto' && registered(world).length === 1)) return undefined;
  if (node?.unschedulable !== true) return 'and was not cordoned';
  const pod = world.kubernetes.workloads.pods.find((each) => each.owner === 'Deployment' && each.node === name);
  return pod === undefined ? undefined : `while ${pod.name} runs on it`;
}
