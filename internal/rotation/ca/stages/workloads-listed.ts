import { MAX_NAMED_WORKLOADS } from '../../../../api/v1alpha1/index.ts';
import type { Context } from '../../context.ts';
import { type Decision, updateStatus } from '../../decision.ts';
import { unreadable } from '../../hold.ts';
import { someNames } from '../../names.ts';

/** Records in the status which workloads have not restarted with the new Kubernetes CA. */
export function workloadsListed(context: Context): Decision | undefined {
  const reading = context.observation.kubernetes.stalePods;
  if (reading === undefined) return undefined;
  if (!reading.known) return unreadable(context, 'pods', reading);
  const all = reading.value.filter(({ pods }) => pods > 0).map(({ owner }) => owner);
  const owners = all.slice(0, MAX_NAMED_WORKLOADS);
  const before = context.status.staleWorkloads ?? { total: 0, owners: [] };
  if (before.total === all.length && before.owners.join() === owners.join()) return undefined;
  const message =
    all.length === 0 ? 'no workload needs a restart' : `not restarted with the new Kubernetes CA: ${someNames(all)}`;
  return updateStatus('WorkloadsListed', message, { staleWorkloads: { total: all.length, owners } });
}
