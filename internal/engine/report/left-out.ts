import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import { nodeJoin } from '../../rotation/join/state.ts';
import type { MachineObservation } from '../../rotation/observation.ts';
import type { Evidence } from '../../store/evidence.ts';

interface Place {
  /** The old secret, with the preposition that leads to `where`. */
  readonly what: string;
  readonly where: string;
  /** The fingerprints that this service or config of the node accepts; `undefined` if the node was not read. */
  read(node: MachineObservation): readonly (string | undefined)[] | undefined;
}

/**
 * For each target, where a worker might still accept the old secret. The join tokens are absent, because workers only
 * present them and the control planes check them.
 */
const PLACES: Readonly<Record<string, Place>> = {
  talos: {
    what: 'old Talos CA at',
    where: 'apid',
    read: ({ talos }) =>
      talos.known ? [...talos.value.pki.talosAccepted, ...talos.value.pki.talosRootAccepted] : undefined,
  },
  kubernetes: {
    what: 'old Kubernetes CA at',
    where: 'the kubelet',
    read: ({ talos }) => (talos.known ? talos.value.pki.kubeletAccepted : undefined),
  },
  'cluster-identity': {
    what: 'old cluster identity in',
    where: 'the config',
    read: (node) => nodeJoin(node) && [nodeJoin(node)?.config['cluster-identity']],
  },
};

/**
 * Reports whether each worker that the operation left out still accepts the old secrets. The probes skip those workers.
 */
export function leftOutProbes(
  { status }: TalosOperation,
  machines: readonly MachineObservation[],
  replaced: Evidence['replaced'],
): Evidence['probes'] {
  return (status.caRotation.leftOutNodes ?? []).flatMap((name) => {
    const node = machines.find((each) => each.name === name);
    return replaced.flatMap(({ target, old }) => {
      const place = PLACES[target];
      if (place === undefined) return [];
      const where = `${place.where} of ${name}`;
      const what = `${place.what} ${where}`;
      const about = { target, what, where, label: target === 'cluster-identity' ? what : where };
      const accepted = node && place.read(node);
      if (accepted === undefined) return { ...about, outcome: 'unknown', message: `${name} could not be read` };
      return accepted.includes(old)
        ? { ...about, outcome: 'accepted', message: `${name} was left out and still accepts it` }
        : { ...about, outcome: 'indirect', message: `${name} was left out, but reports that it no longer accepts it` };
    });
  });
}
