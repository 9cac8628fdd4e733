import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import { nodeJoin } from '../../rotation/join/state.ts';
import type { MachineObservation } from '../../rotation/observation.ts';
import type { Evidence } from '../../store/evidence.ts';

interface Place {
  readonly what: string;
  /** The fingerprints that a node accepts there; `undefined` if it was not read. */
  read(node: MachineObservation): readonly (string | undefined)[] | undefined;
}

/** Where a worker accepts a secret. It only presents the tokens, so the control planes' refusal of those is complete. */
const PLACES: Readonly<Record<string, Place>> = {
  talos: {
    what: 'old Talos CA at apid',
    read: ({ talos }) =>
      talos.known ? [...talos.value.pki.talosAccepted, ...talos.value.pki.talosRootAccepted] : undefined,
  },
  kubernetes: {
    what: 'old Kubernetes CA at the kubelet',
    read: ({ talos }) => (talos.known ? talos.value.pki.kubeletAccepted : undefined),
  },
  'cluster-identity': {
    what: 'old cluster identity in the config',
    read: (node) => nodeJoin(node) && [nodeJoin(node)?.config['cluster-identity']],
  },
};

/** What each worker that an operation left out does with the old secrets. No probe of the other nodes covers it. */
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
      const about = { target, what: `${place.what} of ${name}` };
      const accepted = node && place.read(node);
      if (accepted === undefined) return { ...about, outcome: 'unknown', message: `${name} could not be read` };
      return accepted.includes(old)
        ? { ...about, outcome: 'accepted', message: `${name} was left out and still accepts it` }
        : { ...about, outcome: 'indirect', message: `${name} was left out, but reports that it no longer accepts it` };
    });
  });
}
