import type { Target } from '../../api/v1alpha1/index.ts';
import type { RotationPolicy, RotationPolicySpec, RunKind } from '../../api/v1alpha1/resources/index.ts';

/** The secrets that a policy lists but does not rotate on a cluster, each with the older policy that does. */
export type Yielded = Readonly<Partial<Record<Target, Owner>>>;

/** The policy that a secret belongs to. */
export interface Owner {
  readonly name: string;
  readonly isSuspended: boolean;
}

/** The kind of run that rotates each secret. */
export const KIND_OF: Readonly<Record<Target, RunKind>> = {
  talos: 'certificateAuthorities',
  kubernetes: 'certificateAuthorities',
  etcd: 'certificateAuthorities',
  'kubernetes-aggregator': 'certificateAuthorities',
  'etcd-encryption': 'etcdEncryption',
  'service-account': 'serviceAccount',
  'talos-token': 'talosToken',
  'bootstrap-token': 'bootstrapToken',
  'cluster-identity': 'clusterIdentity',
};

function listedTargets(spec: RotationPolicySpec): Target[] {
  const others = (Object.keys(KIND_OF) as Target[]).filter(
    (target) => KIND_OF[target] !== 'certificateAuthorities' && spec[KIND_OF[target]] !== undefined,
  );
  return [...new Set(spec.certificateAuthorities?.targets), ...others];
}

/** The secrets of one kind that a policy rotates on a cluster. */
export function ownTargets(spec: RotationPolicySpec, yielded: Yielded | undefined, kind: RunKind): Target[] {
  return listedTargets(spec).filter((target) => KIND_OF[target] === kind && yielded?.[target] === undefined);
}

/**
 * What a policy yields on a cluster, given all the policies that select that cluster. Each secret belongs to the oldest
 * policy that lists it, even while that one is suspended.
 */
export function yieldedBy(policy: RotationPolicy, selecting: readonly RotationPolicy[]): Yielded {
  const rank = ({ metadata }: RotationPolicy): string => `${metadata.creationTimestamp} ${metadata.name}`;
  const older = selecting
    .filter((other) => other.metadata.name !== policy.metadata.name && rank(other) < rank(policy))
    .sort((a, b) => (rank(a) < rank(b) ? -1 : 1));
  return Object.fromEntries(
    listedTargets(policy.spec).flatMap((target) => {
      const owner = older.find(({ spec }) => listedTargets(spec).includes(target));
      return owner ? [[target, { name: owner.metadata.name, isSuspended: owner.spec.suspend }]] : [];
    }),
  );
}

/** Names the secrets that a policy yields on a cluster. Undefined if it yields none. */
export function conflictText(yielded: Yielded = {}): string | undefined {
  const parts = [...Map.groupBy(Object.entries(yielded), ([, { name }]) => name)].map(([owner, entries]) => {
    const names = entries.map(([target]) =>
      KIND_OF[target as Target] === KIND_OF.talos ? `the ${target} CA` : target,
    );
    const secrets = new Intl.ListFormat('en-GB').format(names);
    return entries.some(([, { isSuspended }]) => isSuspended)
      ? `nothing rotates ${secrets}, because only the older policy ${owner} may, and it is suspended`
      : `only the older policy ${owner} rotates ${secrets}`;
  });
  return parts.join('; ') || undefined;
}
