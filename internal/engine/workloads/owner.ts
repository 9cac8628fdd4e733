import type { StalePods, WorkloadName } from '../../../pkg/kube/index.ts';

/** How messages name a workload; `parseOwner` reads it back. */
export function ownerText({ namespace, owner, name }: Pick<StalePods, 'namespace' | 'owner' | 'name'>): string {
  return `${namespace}/${owner}/${name}`;
}

/** The workload behind such a text. Throws for one that no rollout can restart. */
export function parseOwner(text: string): WorkloadName {
  const [namespace, kind, name] = text.split('/');
  if (
    namespace === undefined ||
    name === undefined ||
    (kind !== 'Deployment' && kind !== 'StatefulSet' && kind !== 'DaemonSet')
  ) {
    throw new Error(`${text} is not a restartable workload`);
  }
  return { kind, namespace, name };
}
