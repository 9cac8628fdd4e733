export interface Target {
  readonly name: string;
  readonly title: string;
  readonly description: string;
}

export const CAS: readonly Target[] = [
  { name: 'talos', title: 'Talos API CA', description: 'Replaces every talosconfig.' },
  { name: 'kubernetes', title: 'Kubernetes API CA', description: 'Replaces every kubeconfig.' },
  { name: 'etcd', title: 'etcd CA', description: 'Reboots the control planes, one at a time.' },
  {
    name: 'kubernetes-aggregator',
    title: 'Aggregator CA',
    description: 'Used by extension API servers.',
  },
];

export const KEYS: readonly Target[] = [
  { name: 'etcd-encryption', title: 'Encryption key', description: 'Rewrites every encrypted object in etcd.' },
  { name: 'service-account', title: 'Service account key', description: 'Invalidates tokens signed with the old key.' },
];

const JOIN_SECRETS: readonly Target[] = [
  { name: 'talos-token', title: 'Talos join token', description: 'Old machine configs can no longer join.' },
  { name: 'bootstrap-token', title: 'Bootstrap token', description: 'Lets new kubelets join.' },
  { name: 'cluster-identity', title: 'Cluster identity', description: 'The ID and secret used for discovery.' },
];

export const SECRETS: readonly Target[] = [...CAS, ...KEYS, ...JOIN_SECRETS];

export function targetTitle(name: string): string {
  return SECRETS.find((target) => target.name === name)?.title ?? name;
}

export function targetList({ targets }: { targets: string[] }): string {
  return targets.length === SECRETS.length ? 'All secrets' : targets.map(targetTitle).join(', ');
}

/** Whether these are only CAs, only keys, or anything else. */
export function kindOf(targets: readonly string[]): 'cas' | 'keys' | 'secrets' {
  const allIn = (family: readonly Target[]): boolean =>
    targets.every((each) => family.some(({ name }) => name === each));
  if (allIn(CAS)) return 'cas';
  return allIn(KEYS) ? 'keys' : 'secrets';
}

/** Whether a rotation through these stages replaces the operator's credentials. */
export function hasHandoff(stages: readonly { name: string }[]): boolean {
  return stages.some(({ name }) => name === 'AwaitingCredentials');
}
