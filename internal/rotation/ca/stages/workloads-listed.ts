import { type Context, timestamp } from '../../context.ts';
import { type Decision, updateStatus } from '../../decision.ts';
import { unreadable } from '../../hold.ts';
import { someNames } from '../../names.ts';
import type { LeftWorkloads } from '../../workloads/left.ts';
import { shownName } from '../../workloads/names.ts';
import { listedWorkloads } from '../../workloads/switch-hold.ts';
import { rootCaFinalAt } from './root-ca-bundle.ts';

/** Records in the status which workloads have not restarted with the new Kubernetes CA. */
export function workloadsListed(context: Context): Decision | undefined {
  const reading = context.observation.kubernetes.stalePods;
  if (reading === undefined) return undefined;
  if (!reading.known) return unreadable(context, 'pods', reading);
  const { operation } = context.observation;
  const staleWorkloads = listedWorkloads(operation, reading.value);
  const { total, owners } = staleWorkloads;
  const { staleWorkloads: before = { total: 0, owners: [] }, stalePodCutoff: cutoff } = context.status;
  // After a leak the CA changes a second time, and the same workloads may be stale again with newer pods.
  const changedAt = Date.parse((operation.spec.rotation?.compromised && rootCaFinalAt(operation)) || '');
  const isOutdated =
    total > 0 && Date.parse(cutoff?.listedAt ?? '') < changedAt && changedAt <= context.observation.now;
  if (!isOutdated && identityOf(before) === identityOf(staleWorkloads)) return undefined;
  const newest = reading.value.reduce((latest, { newestPodAt = 0 }) => Math.max(latest, newestPodAt), 0);
  const stalePodCutoff = { listedAt: timestamp(context), createdAt: new Date(newest).toISOString() };
  const message =
    total === 0
      ? 'no workload needs a restart'
      : `not restarted with the new Kubernetes CA: ${someNames(owners.map(shownName), undefined, total)}`;
  return updateStatus('WorkloadsListed', message, { staleWorkloads, ...(newest > 0 && { stalePodCutoff }) });
}

/** Leaves out the reasons, which quote the cluster and may differ at every reading. */
function identityOf({ total, owners, details = [], awaited, released }: LeftWorkloads): string {
  return [total, owners, details.map(({ owner, procedure }) => [owner, procedure]), awaited, released].join(';');
}
