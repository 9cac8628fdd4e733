/** The certificate authorities that a CA rotation can replace, in the order in which a cluster lists them. */
export const CA_TARGETS = ['talos', 'kubernetes', 'etcd', 'kubernetes-aggregator'] as const;

/** One certificate authority of a Talos cluster. */
export type CaTarget = (typeof CA_TARGETS)[number];

/** The CAs that `rotate-ca` replaces by default: the two that `talosctl rotate-ca` supports. */
export const DEFAULT_CA_TARGETS: readonly CaTarget[] = ['talos', 'kubernetes'];

/** Whether the text names a certificate authority. */
export function isCaTarget(text: string): text is CaTarget {
  return (CA_TARGETS as readonly string[]).includes(text);
}

/** The same targets, each once, in the order of `CA_TARGETS`. */
export function sortCaTargets(targets: readonly CaTarget[]): CaTarget[] {
  return CA_TARGETS.filter((target) => targets.includes(target));
}

/** The secrets with which a node joins the cluster: `machine.token`, `cluster.token`, and the cluster ID with its secret. */
export const JOIN_TARGETS = ['talos-token', 'bootstrap-token', 'cluster-identity'] as const;

/** One join secret. */
export type JoinTarget = (typeof JOIN_TARGETS)[number];

/** Whether a text names one of the join secrets. */
export function isJoinTarget(text: string): text is JoinTarget {
  return JOIN_TARGETS.some((target) => target === text);
}
