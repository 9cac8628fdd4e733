import type { AccessItem } from './model.ts';

/** A machine as one source, such as Kubernetes, discovery or etcd, lists it. */
export interface Named {
  readonly name: string;
  readonly addresses: readonly string[];
}

/** Who belongs to the cluster, according to each source. A source that could not be read is `undefined`. */
export interface Membership {
  readonly nodes: readonly (Named & { readonly isControlPlane: boolean })[];
  /** The machines that discovery lists. Empty if discovery is off. */
  readonly discovery: readonly Named[] | undefined;
  readonly etcd: readonly Named[] | undefined;
  /** Whether each node's own machine config is that of a control plane. */
  readonly configured: ReadonlyMap<string, boolean>;
}

/** The machines that Kubernetes, discovery, etcd and the machine configs disagree about. */
export function disagreements({ nodes, discovery, etcd, configured }: Membership): AccessItem[] {
  const planes = nodes.filter(({ isControlPlane }) => isControlPlane);
  const miscast = nodes.filter(({ name, isControlPlane }) => configured.get(name) === !isControlPlane);
  return [
    ...itemsOf(missing(discovery, nodes), 'is in discovery, but is not a Kubernetes Node'),
    ...itemsOf(
      missing(nodes, discovery?.length ? discovery : undefined),
      'is a Kubernetes Node, but is not in discovery',
    ),
    ...itemsOf(missing(etcd, planes), 'is an etcd member, but is not a control plane Node'),
    ...itemsOf(missing(planes, etcd), 'is a control plane Node, but is not an etcd member'),
    ...itemsOf(miscast, 'has one role in Kubernetes and another in its machine config'),
  ];
}

/**
 * The machines in `these` that have no match in `other`, by address or name. Each machine in `other` matches only once,
 * so a duplicate is reported.
 */
function missing(these: readonly Named[] | undefined, other: readonly Named[] | undefined): Named[] {
  if (these === undefined || other === undefined) return [];
  const left = new Set(other);
  const take = (matches: (candidate: Named) => boolean): boolean => {
    const match = [...left].find(matches);
    return match !== undefined && left.delete(match);
  };
  return these
    .filter(({ addresses }) => !take((each) => each.addresses.some((address) => addresses.includes(address))))
    .filter(({ name }) => !take((each) => each.name === name));
}

function itemsOf(machines: readonly Named[], problem: string): AccessItem[] {
  return machines.map(({ name, addresses }) => ({
    kind: 'node',
    name,
    detail: `${addresses.join(', ') || 'a machine without an address'} ${problem}`,
  }));
}
