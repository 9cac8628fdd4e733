import { isDeepStrictEqual } from 'node:util';
import { believedStatus, staleAt, TALOS_CLUSTER } from '../../../api/v1alpha1/resources/index.ts';
import { objectsOf } from '../../store/kubernetes/index.ts';
import type { ControllerContext, Reconciler } from '../context.ts';

/** How long a replica that has just started may take to read the clusters whose status it finds stale. */
const FIRST_READING_MS = 30_000;

/** Sets a TalosCluster's healthy conditions to Unknown when no replica has refreshed its status in time. */
export function staleStatusReconciler({ clusters, client, clock, events }: ControllerContext): Reconciler {
  const graceEndsAt = clock.now() + FIRST_READING_MS;
  return {
    name: 'stale-status',
    concurrency: 4,
    // This reconciler writes only conditions, which every release of the CRD has.
    runsWithOutdatedCrds: true,
    watch: (enqueue) => clusters.onChange(({ metadata }) => enqueue(metadata)),
    async reconcile(name) {
      const cluster = clusters.get(name);
      if (cluster?.status === undefined) return undefined;
      const leftMs = Math.max(staleAt(cluster), graceEndsAt) - clock.now();
      if (leftMs >= 0) return leftMs + 1_000;
      const { conditions, stale } = believedStatus(cluster, clock.now());
      if (stale === undefined || isDeepStrictEqual(conditions, cluster.status.conditions)) return undefined;
      await objectsOf(client, TALOS_CLUSTER, name.namespace).replaceStatus(cluster, { ...cluster.status, conditions });
      events.record(cluster, { type: 'Warning', reason: 'StatusStale', note: stale.message });
      return undefined;
    },
  };
}
