import type { PolicyClusterStatus, RotationPolicy } from '../../api/v1alpha1/resources/index.ts';
import { nextRunOf } from './summary.ts';

/** How long a due rotation may wait for its turn, a window or another operation. The chart's alert waits as long. */
const USUAL_WAIT_MS = 86_400_000;

/**
 * Why a cluster's rotation is overdue, or `undefined` if it is not. It is overdue at once if the cluster or its canary
 * is not Ready, and after a day whatever the cause.
 */
export function whyOverdue(
  policy: Partial<Pick<RotationPolicy, 'spec' | 'status'>>,
  entry: PolicyClusterStatus,
  now: number,
): string | undefined {
  const lateMs = now - Date.parse(nextRunOf(policy, entry) ?? '');
  if (!(lateMs > 0) || entry.state === 'Blocked') return undefined;
  if (entry.reason === 'ClusterNotReady') return `a due rotation waits for the cluster (${entry.message})`;
  const canary =
    entry.reason === 'WaitingForCanary' &&
    policy.status?.clusters.find(({ name }) => name === policy.spec?.rollout.canary);
  if (canary && canary.reason === 'ClusterNotReady')
    return `a due rotation waits for the canary ${canary.name} (${canary.message})`;
  if (lateMs <= USUAL_WAIT_MS) return undefined;
  return entry.state === 'UpToDate' ? 'no controller has started it' : entry.message;
}

/** The first cluster of a policy whose rotation is overdue, in the words of a condition. */
export function overdueProblem(
  policy: Partial<Pick<RotationPolicy, 'spec' | 'status'>>,
  now: number,
): { readonly reason: string; readonly message: string } | undefined {
  for (const entry of policy.status?.clusters ?? []) {
    const why = whyOverdue(policy, entry, now);
    if (why !== undefined) return { reason: 'RotationOverdue', message: `${entry.name}: ${why}` };
  }
  return undefined;
}
