import { adviceFor, type Reason } from '../../../api/v1alpha1/index.ts';
import { splitAddress } from '../../../pkg/net/address.ts';

// A talosconfig from Ichor has no default node, so every printed talosctl command names one.

/** A node, as far as a command needs it. */
export interface Addressed {
  readonly name: string;
  readonly role: string;
  readonly address: string;
}

/** The value of `-n` for a node. An endpoint that stands in for a Node may have a port, which `-n` does not take. */
export function hostOf({ address }: Pick<Addressed, 'address'>): string {
  return splitAddress(address, 0).host;
}

/** The faults whose cause may be on another control plane than the one that shows them. */
const OF_ALL_PLANES: ReadonlySet<Reason> = new Set<Reason>(['EtcdNotWhole', 'MeshDown', 'VirtualIpLost']);

/** The general advice for a reason. Its `-n NODE` gets the addresses of the nodes that it is about, if they are known. */
export function adviceAbout(reason: Reason, name: string | undefined, nodes: readonly Addressed[]): string {
  const about = nodes.filter(
    (each) => each.name === name || (OF_ALL_PLANES.has(reason) && each.role === 'controlplane'),
  );
  return adviceAimedAt(reason, about.map(hostOf).filter(Boolean).join() || 'NODE');
}

/** The general advice for a reason, with this value for `-n`. */
export function adviceAimedAt(reason: Reason, hosts: string): string {
  return adviceFor(reason).replaceAll('-n NODE', `-n ${hosts}`);
}
