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

export function targetTitle(name: string): string {
  return [...CAS, ...KEYS].find((target) => target.name === name)?.title ?? name;
}

export function targetList({ caTargets, keyTargets }: { caTargets: string[]; keyTargets: string[] }): string {
  return [...caTargets, ...keyTargets].map(targetTitle).join(', ');
}

/** Whether a rotation through these stages replaces the operator's credentials. */
export function hasHandoff(stages: readonly { name: string }[]): boolean {
  return stages.some(({ name }) => name === 'AwaitingCredentials');
}
