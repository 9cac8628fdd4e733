import { targetsOfOperation } from '../../../../api/v1alpha1/index.ts';
import { writtenEtcdCas } from '../../../../internal/simulator/etcd-restart.ts';
import type { SimMachine } from '../../../../internal/simulator/machine.ts';
import { talosHas } from '../../../../pkg/machineconfig/index.ts';
import type { Checker, Moment } from '../run.ts';

/** Checks invariant S13: no node reboots more often than its secrets need. */
export function rebootBudget(): Checker {
  return {
    property: 'S13 reboots',
    check(moment) {
      const last = moment.log.reboots.at(-1);
      const machine = moment.world.find(last?.machine ?? '');
      if (machine === undefined) return undefined;
      const made = moment.log.reboots.filter((each) => each.machine === machine.name).length;
      const needed = rebootsNeeded(moment, machine);
      return made > needed ? `${machine.name} was rebooted ${made} times; ${needed} are needed` : undefined;
    },
  };
}

/**
 * How many reboots a node may need. The etcd CA needs one each in Accepting and Dropping, and one in Issuing unless
 * Ichor sees etcd serve the new certificate. Before Talos 1.14 the Talos token needs one too, shared with Accepting's.
 * Without `--reboots always`, an undisturbed node that restarts etcd itself needs none.
 */
function rebootsNeeded({ world, latest, faults, budget, scenario }: Moment, machine: SimMachine): number {
  const targets = targetsOfOperation(latest);
  const isDisturbed = world.closedPorts.length + faults.fired.length + budget.happened.length > 0;
  const isSpared = latest.spec.reboots !== 'Always' && writtenEtcdCas(machine) !== undefined;
  if (machine.role === 'controlplane' && targets.includes('etcd')) return isDisturbed ? 3 : isSpared ? 0 : 2;
  return Number(targets.includes('talos-token') && talosHas(scenario.talosVersion ?? '1.14.1', 'rebootMode'));
}

/**
 * Checks invariant S13: Ichor writes one rotation record, applies no more configs than the stages need, and writes the
 * status a bounded number of times.
 */
export function effectBudget(): Checker {
  const applies = new Map<string, number>();
  return {
    property: 'S13 effect budget',
    sends(_, { machine, config }) {
      // Count each config apply, except to a node that is shutting down, which refuses it.
      if (config !== undefined && !machine.isRebooting) applies.set(machine.name, (applies.get(machine.name) ?? 0) + 1);
      return undefined;
    },
    end({ world, operation, faults, budget, scenario: { targets } }) {
      if (operation?.status.stage !== 'Done') return undefined;
      const count = (call: string): number => faults.calls.filter((each) => each === call).length;
      const failed = (call: string): number => faults.fired.filter(({ at }) => faults.calls[at] === call).length;
      for (const { name, role } of world.machines()) {
        // Allow a worker a fourth apply if both CAs rotate: it drops the old Kubernetes CA before the control planes
        // do, and the old Talos CA after them.
        const stages = role === 'worker' && targets.includes('talos') && targets.includes('kubernetes') ? 4 : 3;
        const touched = budget.happened.filter((each) => 'machine' in each && each.machine === name).length;
        const [made, needed] = [applies.get(name) ?? 0, stages + touched + failed(`ApplyConfiguration ${name}`)];
        if (made > needed) return `${name} was sent ${made} configs; ${needed} are needed`;
      }
      if (count('store record') > 1 + failed('store record')) return 'the record was written more than once';
      const allowed = 60 + 70 * world.machines().length + 240 * faults.fired.length + 120 * budget.happened.length;
      const writes = count('store status');
      return writes > allowed ? `the status was written ${writes} times; at most ${allowed} were expected` : undefined;
    },
  };
}
