import { type Target, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import { TALOS_MINORS, talosMinor } from '../../../pkg/machineconfig/index.ts';
import { isKnown, type KnownMachine } from '../context.ts';
import { someNames } from '../names.ts';
import type { Observation } from '../observation.ts';
import { ASSUMPTIONS, ON_CONTROL_PLANES, RESTARTS_ETCD } from './targets.ts';

/** Says what a rotation assumes about nodes whose Talos is newer than any that it has really run on. */
export function newerTalosWarnings({ operation, machines }: Pick<Observation, 'operation' | 'machines'>): string[] {
  const { tested, known } = TALOS_MINORS;
  const minorOf = ({ talos }: KnownMachine): number => talosMinor(talos.value.version);
  const newer = machines.filter(isKnown).filter((node) => minorOf(node) > tested);
  const unknown = newer.filter((node) => minorOf(node) > known);
  const simulated = newer.filter((node) => minorOf(node) <= known);
  const targetsOn = (nodes: readonly KnownMachine[]): Target[] =>
    targetsOfOperation(operation).filter((target) =>
      nodes.some(({ role }) => role === 'controlplane' || !ON_CONTROL_PLANES.includes(target)),
    );
  const assumed = targetsOn(unknown).map((target) => `${target}: ${ASSUMPTIONS[target]}`);
  return [
    targetsOn(simulated).length > 0 &&
      `Talos 1.${known} has been tested only in the simulator, and these nodes run it: ${namesOf(simulated)}. Rotate a test cluster first.`,
    assumed.length > 0 &&
      `Ichor knows Talos up to 1.${known}, and these nodes run a newer version: ${namesOf(unknown)}. Upgrade Ichor, or rotate a test cluster first. These targets rest on assumptions. ${assumed.join('; ')}.`,
    targetsOn(newer).includes(RESTARTS_ETCD) &&
      'From Talos 1.15, a change of the etcd CAs may restart etcd and kube-apiserver on that node, in Accepting and in Dropping. Ichor treats it as a restart: one node at a time, and only while etcd is healthy.',
  ].filter((warning) => warning !== false);
}

function namesOf(nodes: readonly KnownMachine[]): string {
  return someNames(nodes.map(({ name, talos }) => `${name} (${talos.value.version})`));
}
