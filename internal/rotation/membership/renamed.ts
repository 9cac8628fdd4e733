import { isKnown } from '../context.ts';
import type { Observation } from '../observation.ts';
import type { Applied } from '../restart.ts';

/**
 * The recorded applies, under the names that Kubernetes has for their nodes. While no API server answers, a node is
 * named by its address. An apply from that time must still be verified once the node has its name back.
 */
export function underNodeNames(applied: Applied[], { machines, machinesIncomplete }: Observation): Applied[] {
  if (machinesIncomplete !== undefined) return applied;
  const names = new Set(machines.map(({ name }) => name));
  if (applied.every(({ machine }) => names.has(machine))) return applied;
  const byBoot = new Map(machines.filter(isKnown).map(({ name, talos }) => [talos.value.bootId, name]));
  const renamed = applied.map((each) =>
    names.has(each.machine) ? each : { ...each, machine: byBoot.get(each.bootID) ?? each.machine },
  );
  // A node has one entry, for its last apply.
  return renamed.filter((each, index) => index === renamed.findLastIndex(({ machine }) => machine === each.machine));
}
