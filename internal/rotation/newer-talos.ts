import { type Target, targetsOfOperation } from '../../api/v1alpha1/index.ts';
import { TALOS_MINORS, talosMinor } from '../../pkg/machineconfig/index.ts';
import { isKnown, type KnownMachine } from './context.ts';
import { someNames } from './names.ts';
import type { Observation } from './observation.ts';

/** What each target relies on that Ichor cannot check before it changes a node. */
const ASSUMPTIONS: Readonly<Record<Target, string>> = {
  talos: 'apid and trustd accept two CAs at once',
  kubernetes: 'Talos restarts the kubelet and the static pods, and nothing else',
  etcd: 'Talos restarts etcd only if its resources show that',
  'kubernetes-aggregator': 'Talos restarts the static pods, and nothing else',
  'etcd-encryption': 'kube-apiserver gets the keys under the names and in the order of the config',
  'service-account': 'kube-apiserver accepts every public key in the config',
  'talos-token': 'trustd loads a new token without a reboot',
  'bootstrap-token': 'Talos creates the Secret of a new token',
  'cluster-identity': 'discovery loads a new identity without a reboot, and a trial rolls back',
};

/** The targets that workers hold nothing of. */
const ON_CONTROL_PLANES: readonly Target[] = ['etcd', 'kubernetes-aggregator', 'etcd-encryption', 'service-account'];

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
    targetsOn(newer).includes('etcd') &&
      'From Talos 1.15, a change of the etcd CAs may restart etcd and kube-apiserver on that node, in Accepting and in Dropping. Ichor treats it as a restart: one node at a time, and only while etcd is healthy. The reboots follow all the same.',
  ].filter((warning) => warning !== false);
}

function namesOf(nodes: readonly KnownMachine[]): string {
  return someNames(nodes.map(({ name, talos }) => `${name} (${talos.value.version})`));
}
