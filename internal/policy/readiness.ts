import type { TalosClusterStatus } from '../../api/v1alpha1/resources/index.ts';

type Status = Pick<TalosClusterStatus, 'conditions' | 'findings'> | undefined;

/** Whether a node of the cluster holds a leaked secret. */
export function isExposed(status: Status): boolean {
  return status?.findings?.some(({ kind }) => kind === 'Exposed') === true;
}

/** Whether an unhealthy etcd member or API server is all that keeps the cluster from being Ready. */
export function hasOnlyPlaneFault(status: Status): boolean {
  return status?.conditions.some(({ type, reason }) => type === 'Ready' && reason === 'ControlPlaneUnhealthy') === true;
}

/**
 * Whether a policy may start a rotation on the cluster. After a leak it does not wait for an etcd member or an API
 * server, because the operation's own checks decide whether that rotation needs them.
 */
export function mayStart(status: Status, hasLeaked: boolean = isExposed(status)): boolean {
  const isReady = status?.conditions.some((each) => each.type === 'Ready' && each.status === 'True') === true;
  return isReady || (hasLeaked && hasOnlyPlaneFault(status));
}
