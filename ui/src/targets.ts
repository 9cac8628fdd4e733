export interface Target {
  readonly name: string;
  readonly title: string;
  readonly description: string;
}

export const SECRETS: readonly Target[] = [
  { name: 'talos', title: 'Talos API CA', description: 'Replaces every talosconfig.' },
  { name: 'kubernetes', title: 'Kubernetes API CA', description: 'Replaces every kubeconfig.' },
  { name: 'etcd', title: 'etcd CA', description: 'Before Talos 1.15, reboots the control planes.' },
  {
    name: 'kubernetes-aggregator',
    title: 'Aggregator CA',
    description: 'Used by extension API servers.',
  },
  { name: 'etcd-encryption', title: 'Encryption key', description: 'Rewrites every encrypted object in etcd.' },
  { name: 'service-account', title: 'Service account key', description: 'Invalidates tokens signed with the old key.' },
  { name: 'talos-token', title: 'Talos join token', description: 'Old machine configs can no longer join.' },
  { name: 'bootstrap-token', title: 'Bootstrap token', description: 'Lets new kubelets join.' },
  { name: 'cluster-identity', title: 'Cluster identity', description: 'The ID and secret used for discovery.' },
];

export function targetTitle(name: string): string {
  return SECRETS.find((target) => target.name === name)?.title ?? name;
}

export function targetList({ targets }: { targets: string[] }): string {
  return targets.length === SECRETS.length ? 'All secrets' : targets.map(targetTitle).join(', ');
}

/** Whether the stage after the hand-off is the point of no return. */
export function isFinalAfterHandoff(stages: readonly { name: string; pointOfNoReturn: boolean }[]): boolean {
  return stages.some(({ name, pointOfNoReturn }) => name === 'Issuing' && pointOfNoReturn);
}

/** Whether a rotation through these stages replaces the operator's credentials. */
export function hasHandoff(stages: readonly { name: string }[]): boolean {
  return stages.some(({ name }) => name === 'AwaitingCredentials');
}
