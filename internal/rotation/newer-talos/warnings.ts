import { targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import { TALOS_MINORS, talosMinor } from '../../../pkg/machineconfig/index.ts';
import { isKnown, type KnownMachine } from '../context.ts';
import { someNames } from '../names.ts';
import type { Observation } from '../observation.ts';
import { ASSUMPTIONS, ON_CONTROL_PLANES } from './targets.ts';

/** Says what a rotation assumes about nodes whose Talos is newer than any that Ichor knows. */
export function newerTalosWarnings({ operation, machines }: Pick<Observation, 'operation' | 'machines'>): string[] {
  const { known } = TALOS_MINORS;
  const newer = machines.filter(isKnown).filter(({ talos }) => talosMinor(talos.value.version) > known);
  const assumed = targetsOfOperation(operation)
    .filter((target) => newer.some(({ role }) => role === 'controlplane' || !ON_CONTROL_PLANES.includes(target)))
    .map((target) => `${target}: ${ASSUMPTIONS[target]}`);
  if (assumed.length === 0) return [];
  return [
    `Ichor knows Talos up to 1.${known}, and these nodes run a newer version: ${namesOf(newer)}. Upgrade Ichor, or rotate a test cluster first. These targets rest on assumptions. ${assumed.join('; ')}.`,
  ];
}

function namesOf(nodes: readonly KnownMachine[]): string {
  return someNames(nodes.map(({ name, talos }) => `${name} (${talos.value.version})`));
}
